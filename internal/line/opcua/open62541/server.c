//go:build opcua

// The server's configuration and life, and asynchronous method calls.

#include <open62541/server_config_default.h>
#include <stdio.h>

#include "internal.h"

UA_Server *server;
uintptr_t owner;

enum Setting { URL, CERTIFICATE, KEY, APPLICATION_URI, VERSION, NAMESPACE };

UA_StatusCode decode(Bytes in, void *out, int type) {
    UA_ByteString bytes = {in.length, (UA_Byte *)in.data};
    UA_DecodeBinaryOptions options = {.customTypes = server ? UA_Server_getConfig(server)->customDataTypes : NULL};
    return UA_decodeBinary(&bytes, out, &UA_TYPES[type], &options);
}

UA_ByteString encode(const void *value, int type) {
    UA_ByteString bytes = UA_BYTESTRING_NULL;
    if (value) UA_encodeBinary(value, &UA_TYPES[type], &bytes);
    return bytes;
}

const char *statusName(uint32_t status) { return UA_StatusCode_name(status); }

void *serverPointer(void) { return server; }

static void logMessage(void *context, UA_LogLevel level, UA_LogCategory category, const char *format, va_list args) {
    if (level < UA_LOGLEVEL_WARNING) return;
    char text[512];
    // Later releases have conversions of their own, which the C library would misread.
    if (strstr(format, "%S") || strstr(format, "%N") || strstr(format, "%Q")) {
        snprintf(text, sizeof text, "%s", format);
    } else {
        vsnprintf(text, sizeof text, format, args);
    }
    goLog(owner, text);
}

static UA_Logger logger = {.log = logMessage};

// The library sends the results of asynchronous calls from a timer, once a second, and has no function to send them
// now. So the timers that it registers while it starts are noted, and run early. They only look for what is due.
static struct {
    UA_Callback callback;
    void *application, *data;
} timers[8];
static size_t timerCount;
static bool answered;
static UA_StatusCode (*addTimer)(UA_EventLoop *, UA_Callback, void *, void *, UA_Double, UA_DateTime *, UA_TimerPolicy,
                                 UA_UInt64 *);

static UA_StatusCode noteTimer(UA_EventLoop *loop, UA_Callback callback, void *application, void *data,
                               UA_Double interval, UA_DateTime *base, UA_TimerPolicy policy, UA_UInt64 *id) {
    if (timerCount == sizeof timers / sizeof *timers) return UA_STATUSCODE_BADINTERNALERROR;
    timers[timerCount].callback = callback;
    timers[timerCount].application = application;
    timers[timerCount].data = data;
    timerCount++;
    return addTimer(loop, callback, application, data, interval, base, policy, id);
}

static void replace(UA_String *target, UA_String value) {
    UA_String_clear(target);
    UA_String_copy(&value, target);
}

static void describe(UA_ServerConfig *config, const UA_ByteString *settings) {
    replace(&config->serverUrls[0], settings[URL]);
    replace(&config->applicationDescription.applicationUri, settings[APPLICATION_URI]);
    replace(&config->applicationDescription.applicationName.text, UA_STRING("Assay"));
    replace(&config->applicationDescription.productUri, UA_STRING("urn:assay:opcua"));
    replace(&config->buildInfo.productUri, UA_STRING("urn:assay:opcua"));
    replace(&config->buildInfo.productName, UA_STRING("assay-opcua"));
    replace(&config->buildInfo.manufacturerName, UA_STRING("Assay"));
    replace(&config->buildInfo.softwareVersion, settings[VERSION]);
}

static void limit(UA_ServerConfig *config) {
    config->publishingIntervalLimits.min = 5;
    config->samplingIntervalLimits.min = 5;
    config->keepAliveCountLimits.max = 10000; // at 5 ms, the default of 100 would mean two messages a second
    config->lifeTimeCountLimits.max = 100000;
    config->queueSizeLimits.max = 1000;
    config->maxRetransmissionQueueSize = 100;
    config->maxSubscriptionsPerSession = 50;
    config->maxMonitoredItems = 100000;
    config->maxSessionTimeout = 10 * 60 * 1000; // a PLC that loses power leaves its session behind
    // The library refuses newcomers at its own limit. At that of channels it closes the oldest without a session.
    config->maxSessions = 2 * MAX_SESSIONS;
    config->maxSecureChannels = 2 * MAX_SESSIONS;
    config->maxNodesPerWrite = 1000; // write.go needs the response in one chunk, and the smallest has 8 KiB
    config->maxNodesPerMethodCall = 64;
    config->tcpMaxMsgSize = 4 << 20;
    config->tcpMaxChunks = 512;
    config->maxAsyncOperationQueueSize = 4096;
    // Go bounds each call, and holds its operation until then. So none may expire, even if the clock is set. With 0
    // for "never", the library would send no result at all.
    config->asyncOperationTimeout = 1000 * 365 * 24 * 3600e3;
    config->verifyRequestTimestamp = UA_RULEHANDLING_ACCEPT; // the clocks of PLCs are often not set
    config->allowEmptyVariables = UA_RULEHANDLING_ACCEPT;
    config->modellingRulesOnInstances = false;
    config->pubsubEnabled = false;
}

static UA_StatusCode chooseEndpoints(UA_ServerConfig *config, const UA_ByteString *certificate, bool insecure) {
    size_t kept = 0;
    for (size_t i = 0; i < config->endpointsSize; i++) {
        if (config->endpoints[i].securityMode == UA_MESSAGESECURITYMODE_SIGNANDENCRYPT) {
            config->endpoints[kept++] = config->endpoints[i];
        } else {
            UA_EndpointDescription_clear(&config->endpoints[i]);
        }
    }
    config->endpointsSize = kept;

    // Clients ask for the endpoints without security.
    config->securityPolicyNoneDiscoveryOnly = !insecure;
    UA_StatusCode status = UA_ServerConfig_addSecurityPolicyNone(config, certificate);
    if (status || !insecure) return status;
    return UA_ServerConfig_addEndpoint(config, UA_SECURITY_POLICY_NONE_URI, UA_MESSAGESECURITYMODE_NONE);
}

static UA_StatusCode create(const UA_ByteString *settings, bool insecure) {
    UA_ServerConfig config = {.logging = &logger};
    UA_StatusCode status = UA_ServerConfig_setDefaultWithSecureSecurityPolicies(
        &config, 4840, &settings[CERTIFICATE], &settings[KEY], NULL, 0, NULL, 0, NULL, 0);
    if (status) return status;
    status = chooseEndpoints(&config, &settings[CERTIFICATE], insecure);
    if (!status) status = networkConfigure(&config);
    if (status) {
        UA_ServerConfig_clean(&config);
        return status;
    }
    describe(&config, settings);
    limit(&config);
    guardConfigure(&config, insecure);
    addTimer = config.eventLoop->addCyclicCallback;
    config.eventLoop->addCyclicCallback = noteTimer;

    server = UA_Server_newWithConfig(&config);
    if (!server) return UA_STATUSCODE_BADINTERNALERROR;
    UA_Server_addNamespace(server, (const char *)settings[NAMESPACE].data);
    return UA_STATUSCODE_GOOD;
}

uint32_t serverOpen(uintptr_t handle, Bytes encoded, bool insecure) {
    if (server) return UA_STATUSCODE_BADINVALIDSTATE;
    owner = handle;
    timerCount = 0;
    UA_Variant settings;
    UA_StatusCode status = decode(encoded, &settings, UA_TYPES_VARIANT);
    if (!status) status = create(settings.data, insecure);
    UA_Variant_clear(&settings);
    return status;
}

uint32_t serverStart(void) {
    UA_ServerConfig *config = UA_Server_getConfig(server);
    spaceConfigure(config);
    UA_StatusCode status = UA_Server_run_startup(server);
    config->eventLoop->addCyclicCallback = addTimer;
    return status;
}

void serverClose(void) {
    if (UA_Server_getLifecycleState(server) == UA_LIFECYCLESTATE_STARTED) UA_Server_run_shutdown(server);
    UA_Server_delete(server);
    server = NULL;
}

void serverCloseSession(Bytes encoded) {
    UA_NodeId id;
    if (!decode(encoded, &id, UA_TYPES_NODEID)) UA_Server_closeSession(server, &id);
    UA_NodeId_clear(&id);
}

// The library does not say whose an asynchronous call is. These are the beginnings of its private UA_AsyncResponse and
// UA_AsyncOperation, which are the same from 1.4.11 to 1.4.19.
#if UA_OPEN62541_VER_MAJOR != 1 || UA_OPEN62541_VER_MINOR != 4
#error "open62541 1.5 has asynchronous methods with a session: use those"
#endif
typedef struct {
    void *next, *previous;
    UA_UInt32 requestId;
    UA_NodeId sessionId;
} Response;

typedef struct {
    void *next, *previous;
    UA_CallMethodRequest request;
    UA_CallMethodResult response;
    size_t index;
    Response *parent;
} Operation;

static Operation *starting;

// startCall is the callback of every method. The library has checked the object and the arguments.
UA_StatusCode startCall(UA_Server *s, const UA_NodeId *admin, void *adminContext, const UA_NodeId *method,
                        void *methodContext, const UA_NodeId *object, void *objectContext, size_t inSize,
                        const UA_Variant *in, size_t outSize, UA_Variant *out) {
    if (!starting) return UA_STATUSCODE_BADINTERNALERROR;
    UA_CallMethodRequest request = {*object, *method, inSize, (UA_Variant *)in};
    UA_ByteString call = encode(&request, UA_TYPES_CALLMETHODREQUEST);
    UA_ByteString session = encode(&starting->parent->sessionId, UA_TYPES_NODEID);
    UA_StatusCode status = goCall(owner, starting, borrow(session), borrow(call));
    UA_ByteString_clear(&call);
    UA_ByteString_clear(&session);
    return status;
}

static void answer(void *operation, UA_AsyncOperationResponse *response) {
    UA_Server_setAsyncOperationResult(server, response, operation);
    answered = true;
}

void serverAnswer(void *operation, Bytes result) {
    UA_AsyncOperationResponse response;
    if (decode(result, &response.callMethodResult, UA_TYPES_CALLMETHODRESULT)) {
        response.callMethodResult.statusCode = UA_STATUSCODE_BADENCODINGERROR;
    }
    answer(operation, &response);
    UA_CallMethodResult_clear(&response.callMethodResult);
}

static void startCalls(void) {
    UA_AsyncOperationType type;
    const UA_AsyncOperationRequest *request;
    void *context;
    while (UA_Server_getAsyncOperationNonBlocking(server, &type, &request, &context, NULL)) {
        Operation *operation = context;
        starting = &operation->request == &request->callMethodRequest ? operation : NULL;
        UA_AsyncOperationResponse response = {.callMethodResult = UA_Server_call(server, &request->callMethodRequest)};
        starting = NULL;
        if (response.callMethodResult.statusCode) answer(context, &response);
        UA_CallMethodResult_clear(&response.callMethodResult);
    }
}

void serverIterate(void) {
    UA_Server_run_iterate(server, false);
    startCalls();
    for (size_t i = 0; answered && i < timerCount; i++) timers[i].callback(timers[i].application, timers[i].data);
    answered = false;
}
