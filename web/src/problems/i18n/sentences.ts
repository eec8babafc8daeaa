/** The parameters of a problem, by name. */
export type Params = Record<string, string>

/** The page's sentence for each code of a problem. */
export type Sentences = Record<string, string | ((p: Params) => string)>
