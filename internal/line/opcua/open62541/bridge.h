// The calls from Go to C. A function that returns uint32_t returns a status code. Bytes are in the binary encoding of
// the type that the comment names, and are only borrowed.
#ifndef ASSAY_BRIDGE_H
#define ASSAY_BRIDGE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

typedef struct {
    const void *data;
    size_t length;
} Bytes;

// What goLogIn returns if the answer comes later: GoodCompletesAsynchronously.
#define LOGIN_PENDING 0x002E0000

// A further session evicts another: see sessions.go.
#define MAX_SESSIONS 100

// server.c. settings: a Variant with the ByteStrings of enum Setting.
uint32_t serverOpen(uintptr_t owner, Bytes settings, bool insecure);
void *serverPointer(void);
uint32_t serverStart(void);
void serverIterate(void);
void serverClose(void);
void serverAnswer(void *operation, Bytes result); // CallMethodResult
void serverCloseSession(Bytes id);                // NodeId
const char *statusName(uint32_t status);

// space.c
uint32_t spaceAddNode(Bytes item, bool perSession); // AddNodesItem
uint32_t spaceAddReference(Bytes item);             // AddReferencesItem
uint32_t spaceWrite(Bytes value);                   // WriteValue
uint32_t spaceFind(Bytes path);                     // BrowsePath; calls goFound
uint32_t spaceBind(Bytes method);                   // NodeId
uint32_t spaceNewEvent(Bytes type);                 // NodeId; calls goFound
uint32_t spaceTrigger(Bytes event, Bytes source);   // NodeIds; deletes the event

// network.c
void networkSend(uintptr_t connection, Bytes chunk);
void networkClose(uintptr_t connection);

#endif
