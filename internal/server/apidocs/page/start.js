SwaggerUIBundle({
  url: '/openapi.yaml',
  dom_id: '#reference',
  deepLinking: true,
  validatorUrl: null, // the default is a service on the internet
  supportedSubmitMethods: ['get'], // "Try it out" must not change a running line
  defaultModelsExpandDepth: 0,
})
