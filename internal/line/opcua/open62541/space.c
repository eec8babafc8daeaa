//go:build opcua

// Changes of the address space.

#include <stdlib.h>

#include "internal.h"

static UA_StatusCode readValue(UA_Server *s, const UA_NodeId *session, void *sessionContext, const UA_NodeId *node,
                               void *nodeContext, UA_Boolean timestamp, const UA_NumericRange *range,
                               UA_DataValue *value) {
    UA_ByteString id = encode(session, UA_TYPES_NODEID);
    UA_ByteString n = encode(node, UA_TYPES_NODEID);
    Bytes encoded = goRead(owner, borrow(id), borrow(n));
    UA_StatusCode status = decode(encoded, value, UA_TYPES_DATAVALUE);
    free((void *)encoded.data);
    UA_ByteString_clear(&id);
    UA_ByteString_clear(&n);
    if (status || !range || !value->hasValue) return status;

    UA_Variant whole = value->value;
    UA_Variant_init(&value->value);
    status = UA_Variant_copyRange(&whole, &value->value, *range);
    UA_Variant_clear(&whole);
    return status;
}

static UA_StatusCode writeValue(UA_Server *s, const UA_NodeId *session, void *sessionContext, const UA_NodeId *node,
                                void *nodeContext, const UA_NumericRange *range, const UA_DataValue *value) {
    if (range || (value->hasStatus && value->status)) return UA_STATUSCODE_BADWRITENOTSUPPORTED;
    UA_ByteString n = encode(node, UA_TYPES_NODEID);
    UA_ByteString v = encode(&value->value, UA_TYPES_VARIANT);
    UA_StatusCode status = goWrite(owner, borrow(n), borrow(v));
    UA_ByteString_clear(&n);
    UA_ByteString_clear(&v);
    return status;
}

uint32_t spaceAddNode(Bytes encoded, bool perSession) {
    UA_AddNodesItem item;
    UA_StatusCode status = decode(encoded, &item, UA_TYPES_ADDNODESITEM);
    if (status) return status;
    const UA_NodeId *id = &item.requestedNewNodeId.nodeId;
    status = __UA_Server_addNode(server, item.nodeClass, id, &item.parentNodeId.nodeId, &item.referenceTypeId,
                                 item.browseName, &item.typeDefinition.nodeId, item.nodeAttributes.content.decoded.data,
                                 item.nodeAttributes.content.decoded.type, perSession ? &owner : NULL, NULL);
    if (!status && perSession) {
        status = UA_Server_setVariableNode_dataSource(server, *id, (UA_DataSource){readValue, writeValue});
    }
    UA_AddNodesItem_clear(&item);
    return status;
}

uint32_t spaceAddReference(Bytes encoded) {
    UA_AddReferencesItem item;
    UA_StatusCode status = decode(encoded, &item, UA_TYPES_ADDREFERENCESITEM);
    if (status) return status;
    status = UA_Server_addReference(server, item.sourceNodeId, item.referenceTypeId, item.targetNodeId, item.isForward);
    UA_AddReferencesItem_clear(&item);
    return status;
}

uint32_t spaceWrite(Bytes encoded) {
    UA_WriteValue value;
    UA_StatusCode status = decode(encoded, &value, UA_TYPES_WRITEVALUE);
    if (!status) status = UA_Server_write(server, &value);
    UA_WriteValue_clear(&value);
    return status;
}

static void found(const UA_NodeId *node) {
    UA_ByteString id = encode(node, UA_TYPES_NODEID);
    goFound(owner, borrow(id));
    UA_ByteString_clear(&id);
}

uint32_t spaceFind(Bytes encoded) {
    UA_BrowsePath path;
    UA_StatusCode status = decode(encoded, &path, UA_TYPES_BROWSEPATH);
    if (status) return status;
    UA_BrowsePathResult result = UA_Server_translateBrowsePathToNodeIds(server, &path);
    status = result.statusCode;
    if (!status && !result.targetsSize) status = UA_STATUSCODE_BADNOMATCH;
    if (!status) found(&result.targets[0].targetId.nodeId);
    UA_BrowsePathResult_clear(&result);
    UA_BrowsePath_clear(&path);
    return status;
}

uint32_t spaceBind(Bytes encoded) {
    UA_NodeId method;
    UA_StatusCode status = decode(encoded, &method, UA_TYPES_NODEID);
    if (!status) status = UA_Server_setMethodNodeCallback(server, method, startCall);
    if (!status) status = UA_Server_setMethodNodeAsync(server, method, true);
    if (!status) status = UA_Server_setNodeContext(server, method, &owner);
    UA_NodeId_clear(&method);
    return status;
}

uint32_t spaceNewEvent(Bytes encoded) {
    UA_NodeId type, event;
    UA_StatusCode status = decode(encoded, &type, UA_TYPES_NODEID);
    if (!status) status = UA_Server_createEvent(server, type, &event);
    if (!status) {
        found(&event);
        UA_NodeId_clear(&event);
    }
    UA_NodeId_clear(&type);
    return status;
}

uint32_t spaceTrigger(Bytes encodedEvent, Bytes encodedSource) {
    UA_NodeId event, source;
    UA_StatusCode status = decode(encodedEvent, &event, UA_TYPES_NODEID);
    if (status) return status;
    status = decode(encodedSource, &source, UA_TYPES_NODEID);
    if (!status) status = UA_Server_triggerEvent(server, event, source, NULL, false);
    UA_Server_deleteNode(server, event, true);
    UA_NodeId_clear(&event);
    UA_NodeId_clear(&source);
    return status;
}

static UA_Boolean wantsChild(UA_Server *s, const UA_NodeId *session, void *context, const UA_NodeId *source,
                             const UA_NodeId *parent, const UA_NodeId *reference) {
    UA_QualifiedName name;
    if (UA_Server_readBrowseName(s, *source, &name)) return false;
    bool wanted = goWantsChild(owner, borrow(name.name));
    UA_QualifiedName_clear(&name);
    return wanted;
}

// nameChild gives the child of a node with a string id an id that is the same at each start.
static UA_StatusCode nameChild(UA_Server *s, const UA_NodeId *session, void *context, const UA_NodeId *source,
                               const UA_NodeId *parent, const UA_NodeId *reference, UA_NodeId *child) {
    if (parent->identifierType != UA_NODEIDTYPE_STRING) return UA_STATUSCODE_GOOD;
    UA_QualifiedName name;
    UA_StatusCode status = UA_Server_readBrowseName(s, *source, &name);
    if (status) return status;
    UA_String prefix = parent->identifier.string, id;
    status = UA_ByteString_allocBuffer(&id, prefix.length + 1 + name.name.length);
    if (!status) {
        memcpy(id.data, prefix.data, prefix.length);
        id.data[prefix.length] = '/';
        memcpy(id.data + prefix.length + 1, name.name.data, name.name.length);
        *child = (UA_NodeId){parent->namespaceIndex, UA_NODEIDTYPE_STRING, {.string = id}};
    }
    UA_QualifiedName_clear(&name);
    return status;
}

void spaceConfigure(UA_ServerConfig *config) {
    config->nodeLifecycle.createOptionalChild = wantsChild;
    config->nodeLifecycle.generateChildNodeId = nameChild;
}
