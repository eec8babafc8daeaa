//go:build opcua

// Access control: Go decides who may connect and read. Nobody may change the address space.

#include "internal.h"

bool maySee(const UA_NodeId *session, const UA_NodeId *node) {
    UA_ByteString s = encode(session, UA_TYPES_NODEID);
    UA_ByteString n = encode(node, UA_TYPES_NODEID);
    bool may = goMaySee(owner, borrow(s), borrow(n));
    UA_ByteString_clear(&s);
    UA_ByteString_clear(&n);
    return may;
}

static UA_StatusCode verifyCertificate(const UA_CertificateVerification *v, const UA_ByteString *certificate) {
    return goCheckCertificate(owner, borrow(*certificate));
}

static UA_StatusCode activate(UA_Server *s, UA_AccessControl *ac, const UA_EndpointDescription *endpoint,
                              const UA_ByteString *certificate, const UA_NodeId *session,
                              const UA_ExtensionObject *token, void **context) {
    UA_UserNameIdentityToken user = {0};
    if (token->encoding >= UA_EXTENSIONOBJECT_DECODED &&
        token->content.decoded.type == &UA_TYPES[UA_TYPES_USERNAMEIDENTITYTOKEN]) {
        user = *(UA_UserNameIdentityToken *)token->content.decoded.data;
    }
    UA_ByteString id = encode(session, UA_TYPES_NODEID);
    UA_StatusCode status = goLogIn(owner, borrow(id), borrow(user.userName), borrow(user.password));
    UA_ByteString_clear(&id);
    if (status != LOGIN_PENDING) return status;
    networkDeferResponse();
    return UA_STATUSCODE_GOOD;
}

static void closeSession(UA_Server *s, UA_AccessControl *ac, const UA_NodeId *session, void *context) {
    UA_ByteString id = encode(session, UA_TYPES_NODEID);
    goLogOut(owner, borrow(id));
    UA_ByteString_clear(&id);
}

#define SESSION UA_Server *s, UA_AccessControl *ac, const UA_NodeId *session, void *context

static UA_UInt32 noAttributes(SESSION, const UA_NodeId *node, void *nodeContext) { return 0; }

// Only the variables that spaceAddNode has marked take a client's value, and Go checks each write.
static UA_Byte accessLevel(SESSION, const UA_NodeId *node, void *nodeContext) {
    if (!maySee(session, node)) return 0;
    return nodeContext == &owner ? 0xFF : UA_ACCESSLEVELMASK_READ;
}

static UA_Boolean visible(SESSION, const UA_NodeId *node, void *nodeContext) { return maySee(session, node); }

// Go checks each call of a method that spaceBind has marked. Release 1.4.18 asks here first, and 1.4.11 does not.
static UA_Boolean mayCall(SESSION, const UA_NodeId *method, void *methodContext, const UA_NodeId *object,
                          void *objectContext) {
    if (methodContext == &owner) return true;
    UA_NodeId items = UA_NODEID_NUMERIC(0, UA_NS0ID_SERVER_GETMONITOREDITEMS);
    UA_NodeId resend = UA_NODEID_NUMERIC(0, UA_NS0ID_SERVER_RESENDDATA);
    return (UA_NodeId_equal(method, &items) || UA_NodeId_equal(method, &resend)) && maySee(session, object);
}

// A session that never logs in counts too. The only sign of it is its diagnostics object, which has the session's id.
// No other node has a Guid.
static UA_StatusCode noteSession(UA_Server *s, const UA_NodeId *admin, void *context, const UA_NodeId *node,
                                 void **nodeContext) {
    if (node->identifierType != UA_NODEIDTYPE_GUID) return UA_STATUSCODE_GOOD;
    UA_ByteString id = encode(node, UA_TYPES_NODEID);
    goAttach(owner, borrow(id));
    UA_ByteString_clear(&id);
    return UA_STATUSCODE_GOOD;
}

static UA_Boolean noAddNode(SESSION, const UA_AddNodesItem *item) { return false; }
static UA_Boolean noAddReference(SESSION, const UA_AddReferencesItem *item) { return false; }
static UA_Boolean noDeleteNode(SESSION, const UA_DeleteNodesItem *item) { return false; }
static UA_Boolean noDeleteReference(SESSION, const UA_DeleteReferencesItem *item) { return false; }
static UA_Boolean noTransfer(SESSION, const UA_NodeId *to, void *toContext) { return false; }

static UA_Boolean noHistoryUpdate(SESSION, const UA_NodeId *node, UA_PerformUpdateType type, const UA_DataValue *v) {
    return false;
}

static UA_Boolean noHistoryDelete(SESSION, const UA_NodeId *node, UA_DateTime from, UA_DateTime to, bool modified) {
    return false;
}

// With the sampling interval 0, the library reads a changed value with the rights of its writer. So a session must not
// keep an item that it may not read.
static void monitor(UA_Server *s, const UA_NodeId *session, void *context, const UA_NodeId *node, void *nodeContext,
                    UA_UInt32 attribute, UA_Boolean removed) {
    if (removed || maySee(session, node)) return;
    UA_ByteString id = encode(session, UA_TYPES_NODEID);
    goExpel(owner, borrow(id));
    UA_ByteString_clear(&id);
}

// guardConfigure keeps the default plugin's context, and its function that frees the policies.
void guardConfigure(UA_ServerConfig *config, bool anonymous) {
    config->secureChannelPKI.verifyCertificate = verifyCertificate;
    config->sessionPKI.verifyCertificate = verifyCertificate;
    config->monitoredItemRegisterCallback = monitor;
    config->nodeLifecycle.constructor = noteSession;

    UA_AccessControl *ac = &config->accessControl;
    const UA_DataType *policy = &UA_TYPES[UA_TYPES_USERTOKENPOLICY];
    UA_Array_delete(ac->userTokenPolicies, ac->userTokenPoliciesSize, policy);
    ac->userTokenPoliciesSize = anonymous ? 2 : 1;
    ac->userTokenPolicies = UA_Array_new(ac->userTokenPoliciesSize, policy);
    ac->userTokenPolicies[0].tokenType = UA_USERTOKENTYPE_USERNAME;
    ac->userTokenPolicies[0].policyId = UA_STRING_ALLOC("username");
    if (anonymous) {
        ac->userTokenPolicies[1].tokenType = UA_USERTOKENTYPE_ANONYMOUS;
        ac->userTokenPolicies[1].policyId = UA_STRING_ALLOC("anonymous");
    }

    ac->activateSession = activate;
    ac->closeSession = closeSession;
    ac->getUserRightsMask = noAttributes;
    ac->getUserAccessLevel = accessLevel;
    ac->getUserExecutable = visible;
    ac->getUserExecutableOnObject = mayCall;
    ac->allowBrowseNode = visible;
    ac->allowAddNode = noAddNode;
    ac->allowAddReference = noAddReference;
    ac->allowDeleteNode = noDeleteNode;
    ac->allowDeleteReference = noDeleteReference;
    ac->allowTransferSubscription = noTransfer;
    ac->allowHistoryUpdateUpdateData = noHistoryUpdate;
    ac->allowHistoryUpdateDeleteRawModified = noHistoryDelete;
}
