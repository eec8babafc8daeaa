version: v2
modules:
  - path: .
lint:
  use:
    - STANDARD
  except:
    # The zero value of ours has a meaning, and it is the safe one: UNDETERMINED, FALLBACK, PRIMARY, PENDING.
    - ENUM_ZERO_VALUE_SUFFIX
  ignore: [inference] # its names are those of the Open Inference Protocol
  ignore_only:
    # PeerService.Judge takes frames as cameras send them, so that one codec leaves the image where it lies.
    # PeerService.CopyModel is ModelService.PushModel under another access rule.
    RPC_REQUEST_RESPONSE_UNIQUE: [assay/v1/inspection.proto, assay/v1/models.proto, assay/v1/peer.proto]
    RPC_REQUEST_STANDARD_NAME: [assay/v1/peer.proto]
    RPC_RESPONSE_STANDARD_NAME: [assay/v1/peer.proto]
breaking:
  use:
    - FILE
