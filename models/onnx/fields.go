package onnx

// Field numbers of onnx.proto, as of ONNX 1.20, grouped by message.
const (
	// ModelProto.
	modelIRVersionField     = 1
	modelProducerNameField  = 2
	modelGraphField         = 7
	modelOpsetImportField   = 8
	modelMetadataPropsField = 14
	modelTrainingInfoField  = 20
	modelFunctionsField     = 25

	// OperatorSetIdProto.
	opsetDomainField  = 1
	opsetVersionField = 2

	// StringStringEntryProto.
	entryKeyField   = 1
	entryValueField = 2

	// TrainingInfoProto.
	trainingInitializationField = 1
	trainingAlgorithmField      = 2

	// FunctionProto.
	functionNameField           = 1
	functionNodeField           = 7
	functionDomainField         = 10
	functionAttributeProtoField = 11

	// GraphProto.
	graphNodeField              = 1
	graphNameField              = 2
	graphInitializerField       = 5
	graphInputField             = 11
	graphOutputField            = 12
	graphValueInfoField         = 13
	graphSparseInitializerField = 15

	// NodeProto.
	nodeInputField     = 1
	nodeOutputField    = 2
	nodeNameField      = 3
	nodeOpTypeField    = 4
	nodeAttributeField = 5
	nodeDomainField    = 7

	// AttributeProto.
	attributeNameField          = 1
	attributeFloatField         = 2
	attributeIntField           = 3
	attributeStringField        = 4
	attributeTensorField        = 5
	attributeGraphField         = 6
	attributeFloatsField        = 7
	attributeIntsField          = 8
	attributeTensorsField       = 10
	attributeGraphsField        = 11
	attributeTypeField          = 20
	attributeSparseTensorField  = 22
	attributeSparseTensorsField = 23

	// TensorProto.
	tensorDimsField         = 1
	tensorDataTypeField     = 2
	tensorFloatDataField    = 4
	tensorInt32DataField    = 5
	tensorStringDataField   = 6
	tensorInt64DataField    = 7
	tensorNameField         = 8
	tensorRawDataField      = 9
	tensorDoubleDataField   = 10
	tensorUint64DataField   = 11
	tensorExternalDataField = 13
	tensorDataLocationField = 14

	// SparseTensorProto.
	sparseValuesField  = 1
	sparseIndicesField = 2

	// ValueInfoProto.
	valueInfoNameField = 1
	valueInfoTypeField = 2

	// TypeProto.
	typeTensorField       = 1
	typeSequenceField     = 4
	typeMapField          = 5
	typeSparseTensorField = 8
	typeOptionalField     = 9

	// TypeProto.Tensor.
	tensorTypeElemTypeField = 1
	tensorTypeShapeField    = 2

	// TensorShapeProto and its Dimension.
	shapeDimField = 1
	dimValueField = 1
	dimParamField = 2
)

// Values of AttributeProto.AttributeType.
const (
	attributeTypeFloat  = 1
	attributeTypeInt    = 2
	attributeTypeString = 3
	attributeTypeTensor = 4
	attributeTypeInts   = 7
)

// Values of TensorProto.DataType.
const (
	dataTypeFloat      = 1
	dataTypeUint8      = 2
	dataTypeInt8       = 3
	dataTypeUint16     = 4
	dataTypeInt16      = 5
	dataTypeInt32      = 6
	dataTypeInt64      = 7
	dataTypeString     = 8
	dataTypeBool       = 9
	dataTypeFloat16    = 10
	dataTypeDouble     = 11
	dataTypeUint32     = 12
	dataTypeUint64     = 13
	dataTypeComplex64  = 14
	dataTypeComplex128 = 15
	dataTypeBFloat16   = 16
)

// dataLocationDefault is the TensorProto.DataLocation of data that are stored in the file.
const dataLocationDefault = 0
