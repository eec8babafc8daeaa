package models

// Field numbers and enum values of onnx.proto, for tests that write graphs by hand.
const (
	modelIRVersionField         = 1
	modelProducerNameField      = 2
	modelGraphField             = 7
	modelOpsetImportField       = 8
	modelTrainingInfoField      = 20
	modelFunctionsField         = 25
	opsetDomainField            = 1
	opsetVersionField           = 2
	trainingInitializationField = 1
	functionNameField           = 1
	functionNodeField           = 7
	functionDomainField         = 10
	functionAttributeProtoField = 11
	graphNodeField              = 1
	graphInitializerField       = 5
	graphInputField             = 11
	graphSparseInitializerField = 15
	nodeOpTypeField             = 4
	nodeAttributeField          = 5
	nodeDomainField             = 7
	attributeTensorField        = 5
	attributeGraphField         = 6
	attributeTensorsField       = 10
	attributeSparseTensorField  = 22
	tensorNameField             = 8
	tensorExternalDataField     = 13
	tensorDataLocationField     = 14
	sparseValuesField           = 1
	sparseIndicesField          = 2
	valueInfoNameField          = 1
	valueInfoTypeField          = 2
	typeTensorField             = 1
	tensorTypeElemTypeField     = 1
	tensorTypeShapeField        = 2
	shapeDimField               = 1
	dimValueField               = 1
	dataTypeFloat               = 1
	dataTypeUint8               = 2
	dataTypeInt64               = 7
	dataLocationDefault         = 0
	dataLocationExternal        = 1
)
