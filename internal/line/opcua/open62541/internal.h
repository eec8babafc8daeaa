// What the C files share.
#ifndef ASSAY_INTERNAL_H
#define ASSAY_INTERNAL_H

#include <open62541/server.h>

#include "_cgo_export.h"

// The library's hooks carry no context, so a process has one server.
extern UA_Server *server;
extern uintptr_t owner;

// The library's empty string has the address 1, which Go takes for a broken pointer.
static inline Bytes borrow(UA_ByteString s) { return (Bytes){s.length ? s.data : NULL, s.length}; }

// decode fills out, which the caller clears.
UA_StatusCode decode(Bytes in, void *out, int type);
// encode returns a string that the caller clears. It is empty if value is NULL.
UA_ByteString encode(const void *value, int type);
bool maySee(const UA_NodeId *session, const UA_NodeId *node);

void guardConfigure(UA_ServerConfig *config, bool anonymous);
void spaceConfigure(UA_ServerConfig *config);
UA_StatusCode networkConfigure(UA_ServerConfig *config);
// networkDeferResponse gives the response to the current request to goDefer, instead of sending it.
void networkDeferResponse(void);

UA_StatusCode startCall(UA_Server *, const UA_NodeId *, void *, const UA_NodeId *, void *, const UA_NodeId *, void *,
                        size_t, const UA_Variant *, size_t, UA_Variant *);

#endif
