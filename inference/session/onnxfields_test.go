package session_test

// Field numbers and enum values of onnx.proto, for tests that write graphs by hand.
const (
	modelGraphField         = 7
	modelOpsetImportField   = 8
	modelMetadataPropsField = 14
	opsetDomainField        = 1
	opsetVersionField       = 2
	entryKeyField           = 1
	entryValueField         = 2
	graphNodeField          = 1
	graphNameField          = 2
	graphInitializerField   = 5
	graphInputField         = 11
	graphOutputField        = 12
	nodeInputField          = 1
	nodeOutputField         = 2
	nodeOpTypeField         = 4
	tensorDataLocationField = 14
	valueInfoNameField      = 1
	valueInfoTypeField      = 2
	typeTensorField         = 1
	tensorTypeElemTypeField = 1
	tensorTypeShapeField    = 2
	shapeDimField           = 1
	dimValueField           = 1
	dataTypeFloat           = 1
	dataLocationExternal    = 1
)
