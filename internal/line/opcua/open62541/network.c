//go:build opcua

// The library wants the answer to a login at once, but a node takes 0.1 s for a password, or is frozen. So the session
// is activated without rights, and its response is held back. The refusals that may replace it are made at the same
// time, because they need the same keys and sequence number. Only one of them is ever sent.

#include <poll.h>
#include <sys/socket.h>

#include "internal.h"

// A chunk of an ActivateSessionResponse, OPC 10000-6, 6.7.2.
enum { ENCRYPTED_FROM = 16, TYPE_AT = 24, RESULT_AT = 40 };
static const UA_Byte responseType[] = {0x01, 0x00, 0xD6, 0x01};

enum { REFUSALS = 2, POLICIES = 3, SEND_BUFFER = 1 << 20, SEND_WAIT_MS = 100 };
static const UA_StatusCode reasons[REFUSALS] = {UA_STATUSCODE_BADUSERACCESSDENIED,
                                                UA_STATUSCODE_BADSERVERNOTCONNECTED};

static bool deferring;
static UA_ByteString refusals[REFUSALS];
static UA_SecurityPolicyCryptoModule ciphers[POLICIES]; // as the library made them
static UA_ConnectionManager *tcp;
static UA_ConnectionManager plain; // tcp's own functions
static UA_ConnectionManager_connectionCallback receive;

void networkDeferResponse(void) { deferring = true; }

static void stopHolding(void) {
    deferring = false;
    for (int i = 0; i < REFUSALS; i++) UA_ByteString_clear(&refusals[i]);
}

// refuse makes a refusal of a response that is not encrypted.
static bool refuse(UA_ByteString response, int i) {
    if (response.length < RESULT_AT + 4 || memcmp(response.data + TYPE_AT, responseType, sizeof responseType)) {
        return false;
    }
    if (UA_ByteString_copy(&response, &refusals[i])) return false;
    for (int b = 0; b < 4; b++) refusals[i].data[RESULT_AT + b] = reasons[i] >> 8 * b;
    return true;
}

static UA_StatusCode signAgain(const UA_SecurityPolicyCryptoModule *cipher, void *channel, UA_ByteString chunk) {
    size_t size = cipher->signatureAlgorithm.getLocalSignatureSize(channel);
    UA_ByteString message = {chunk.length - size, chunk.data};
    UA_ByteString signature = {size, chunk.data + message.length};
    return cipher->signatureAlgorithm.sign(channel, &message, &signature);
}

static UA_StatusCode encryptChunk(const UA_SecurityPolicyCryptoModule *cipher, void *channel, UA_ByteString *data) {
    UA_ByteString chunk = {data->length + ENCRYPTED_FROM, data->data - ENCRYPTED_FROM};
    if (goRespond(owner, borrow(chunk)) && signAgain(cipher, channel, chunk)) return UA_STATUSCODE_BADINTERNALERROR;
    for (int i = 0; deferring && i < REFUSALS && refuse(chunk, i); i++) {
        UA_ByteString secret = {data->length, refusals[i].data + ENCRYPTED_FROM};
        if (signAgain(cipher, channel, refusals[i]) || cipher->encryptionAlgorithm.encrypt(channel, &secret)) {
            return UA_STATUSCODE_BADINTERNALERROR;
        }
    }
    return cipher->encryptionAlgorithm.encrypt(channel, data);
}

static UA_StatusCode encrypt0(void *channel, UA_ByteString *data) { return encryptChunk(&ciphers[0], channel, data); }
static UA_StatusCode encrypt1(void *channel, UA_ByteString *data) { return encryptChunk(&ciphers[1], channel, data); }
static UA_StatusCode encrypt2(void *channel, UA_ByteString *data) { return encryptChunk(&ciphers[2], channel, data); }

void networkClose(uintptr_t connection) { plain.closeConnection(tcp, connection); }

// The library waits without a limit for a client that does not read. A connection's id is its socket.
static UA_StatusCode sendOrClose(uintptr_t connection, UA_ByteString *chunk) {
    struct pollfd socket = {.fd = (int)connection, .events = POLLOUT};
    if (poll(&socket, 1, SEND_WAIT_MS) != 0) {
        return plain.sendWithConnection(tcp, connection, &UA_KEYVALUEMAP_NULL, chunk);
    }
    goLog(owner, "a client does not read what it has asked for: its connection is closed");
    plain.freeNetworkBuffer(tcp, connection, chunk);
    networkClose(connection);
    return UA_STATUSCODE_BADCONNECTIONCLOSED;
}

void networkSend(uintptr_t connection, Bytes chunk) {
    UA_ByteString copy;
    if (plain.allocNetworkBuffer(tcp, connection, &copy, chunk.length)) {
        networkClose(connection);
        return;
    }
    memcpy(copy.data, chunk.data, chunk.length);
    copy.length = chunk.length;
    sendOrClose(connection, &copy);
}

static UA_StatusCode sendOrHold(UA_ConnectionManager *cm, uintptr_t connection, const UA_KeyValueMap *parameters,
                                UA_ByteString *chunk) {
    goRespond(owner, borrow(*chunk)); // SecurityPolicy None
    if (deferring) {
        for (int i = 0; i < REFUSALS; i++) {
            if (!refusals[i].length) refuse(*chunk, i); // SecurityPolicy None
        }
        goDefer(owner, connection, borrow(*chunk), borrow(refusals[0]), borrow(refusals[1]));
        stopHolding();
    } else if (!goQueue(owner, connection, borrow(*chunk))) {
        return sendOrClose(connection, chunk);
    }
    plain.freeNetworkBuffer(tcp, connection, chunk);
    return UA_STATUSCODE_GOOD;
}

static void onConnection(UA_ConnectionManager *cm, uintptr_t connection, void *application, void **context,
                         UA_ConnectionState state, const UA_KeyValueMap *parameters, UA_ByteString message) {
    const UA_String *host =
        UA_KeyValueMap_getScalar(parameters, UA_QUALIFIEDNAME(0, "remote-address"), &UA_TYPES[UA_TYPES_STRING]);
    goReceiving(owner, connection, borrow(host ? *host : UA_STRING_NULL));
    if (state == UA_CONNECTIONSTATE_ESTABLISHED && !message.length) {
        int size = SEND_BUFFER; // so that a socket that takes anything takes a whole chunk
        setsockopt((int)connection, SOL_SOCKET, SO_SNDBUF, &size, sizeof size);
    }
    receive(cm, connection, application, context, state, parameters, message);
    stopHolding();
    goReceived(owner, connection, state == UA_CONNECTIONSTATE_CLOSING);
}

static UA_StatusCode openConnection(UA_ConnectionManager *cm, const UA_KeyValueMap *parameters, void *application,
                                    void *context, UA_ConnectionManager_connectionCallback callback) {
    receive = callback;
    return plain.openConnection(cm, parameters, application, context, onConnection);
}

UA_StatusCode networkConfigure(UA_ServerConfig *config) {
    UA_StatusCode (*const hooks[POLICIES])(void *, UA_ByteString *) = {encrypt0, encrypt1, encrypt2};
    int n = 0;
    for (size_t i = 0; i < config->securityPoliciesSize; i++) {
        UA_SecurityPolicy *policy = &config->securityPolicies[i];
        if (UA_String_equal(&policy->policyUri, &UA_SECURITY_POLICY_NONE_URI)) continue;
        if (n == POLICIES) return UA_STATUSCODE_BADINTERNALERROR;
        ciphers[n] = policy->symmetricModule.cryptoModule;
        policy->symmetricModule.cryptoModule.encryptionAlgorithm.encrypt = hooks[n++];
    }
    if (!n) return UA_STATUSCODE_BADCERTIFICATEINVALID;

    UA_String protocol = UA_STRING("tcp");
    for (UA_EventSource *source = config->eventLoop->eventSources; source; source = source->next) {
        if (source->eventSourceType != UA_EVENTSOURCETYPE_CONNECTIONMANAGER) continue;
        tcp = (UA_ConnectionManager *)source;
        if (!UA_String_equal(&tcp->protocol, &protocol)) continue;
        plain = *tcp;
        tcp->openConnection = openConnection;
        tcp->sendWithConnection = sendOrHold;
        return UA_STATUSCODE_GOOD;
    }
    return UA_STATUSCODE_BADINTERNALERROR;
}
