#!/usr/bin/env bash
# version:  open62541 1.4.11.1 of Debian 13, whose packages are fetched and not installed; needs gcc
# expected: the result of an asynchronous method is sent when the worker has set it
# seen:     it waits for a timer that runs once a second, so a client that calls in turn gets one answer a second
# follows:  a method that asks a database or a camera either blocks the whole server, or takes up to a second.
set -euo pipefail
fetch=$(realpath "$(dirname "$0")/../scripts/debian-files.sh")
dir=$(mktemp -d); trap 'rm -rf "$dir"' EXIT; cd "$dir"

"$fetch" debian trixie amd64 libopen62541-1.4 libopen62541-1.4-dev libmbedcrypto16 libmbedx509-7
cat >main.c <<'C'
#include <open62541/client_config_default.h>
#include <open62541/client_highlevel.h>
#include <open62541/server_config_default.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum { CALLS = 5, PLAIN = 1000, ASYNC };
#define OBJECTS UA_NODEID_NUMERIC(0, UA_NS0ID_OBJECTSFOLDER)

static UA_StatusCode nothing(UA_Server *s, const UA_NodeId *session, void *a, const UA_NodeId *method, void *b,
                             const UA_NodeId *object, void *c, size_t n, const UA_Variant *in, size_t m, UA_Variant *out) {
    return UA_STATUSCODE_GOOD;
}

// Each asynchronous call is answered in the turn in which it arrives.
static void *serve(void *server) {
    for (;; usleep(1000)) {
        UA_Server_run_iterate(server, false);
        UA_AsyncOperationType type;
        const UA_AsyncOperationRequest *request;
        void *context;
        while (UA_Server_getAsyncOperationNonBlocking(server, &type, &request, &context, NULL)) {
            UA_AsyncOperationResponse response = {.callMethodResult = UA_Server_call(server, &request->callMethodRequest)};
            UA_Server_setAsyncOperationResult(server, &response, context);
        }
    }
}

static double meanMilliseconds(UA_Client *client, int method) {
    UA_DateTime began = UA_DateTime_nowMonotonic();
    for (int i = 0; i < CALLS; i++) {
        if (UA_Client_call(client, OBJECTS, UA_NODEID_NUMERIC(1, method), 0, NULL, NULL, NULL)) exit(2);
    }
    return (double)(UA_DateTime_nowMonotonic() - began) / UA_DATETIME_MSEC / CALLS;
}

int main(int argc, char **argv) {
    static UA_Logger silent;
    UA_ServerConfig config = {.logging = &silent};
    UA_ServerConfig_setMinimal(&config, 0, NULL);
    config.serverUrls[0] = UA_STRING_ALLOC(argv[1]);
    UA_Server *server = UA_Server_newWithConfig(&config);
    for (int id = PLAIN; id <= ASYNC; id++) {
        UA_Server_addMethodNode(server, UA_NODEID_NUMERIC(1, id), OBJECTS, UA_NODEID_NUMERIC(0, UA_NS0ID_HASCOMPONENT),
                                UA_QUALIFIEDNAME(1, id == PLAIN ? "Plain" : "Async"), UA_MethodAttributes_default, nothing,
                                0, NULL, 0, NULL, NULL, NULL);
    }
    UA_Server_setMethodNodeAsync(server, UA_NODEID_NUMERIC(1, ASYNC), true);
    pthread_t thread;
    if (UA_Server_run_startup(server) || pthread_create(&thread, NULL, serve, server)) return 2;

    UA_ClientConfig clientConfig = {.logging = &silent};
    UA_ClientConfig_setDefault(&clientConfig);
    UA_Client *client = UA_Client_newWithConfig(&clientConfig);
    if (UA_Client_connect(client, argv[1])) return 2;
    double plain = meanMilliseconds(client, PLAIN), async = meanMilliseconds(client, ASYNC);
    printf("open62541 %d.%d.%d\n", UA_OPEN62541_VER_MAJOR, UA_OPEN62541_VER_MINOR, UA_OPEN62541_VER_PATCH);
    printf("expected: an empty method takes about as long when it is asynchronous\n");
    printf("seen:     %.0f ms a call, and %.0f ms when it is asynchronous\n", plain, async);
    if (async > 700 && async > 5 * plain) return 0;
    fputs("the behaviour has changed\n", stderr);
    return 1;
}
C
libraries=$dir/debian/usr/lib/$(gcc -print-multiarch)
export LD_LIBRARY_PATH=$libraries
gcc main.c -Idebian/usr/include -L"$libraries" -lopen62541 -pthread
port=$(python3 -c 'import socket; print(socket.create_server(("127.0.0.1", 0)).getsockname()[1])')
./a.out "opc.tcp://127.0.0.1:$port"
