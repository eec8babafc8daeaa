version: v2
modules:
  - path: .
    excludes: [third_party]
  - path: third_party # what assay/rest imports
lint:
  use:
    - STANDARD
  except:
    # The zero value of ours has a meaning, and it is the safe one: UNDETERMINED, FALLBACK, PRIMARY, PENDING.
    - ENUM_ZERO_VALUE_SUFFIX
    # The HTTP routes in assay/rest use the messages of the gRPC calls.
    - RPC_REQUEST_RESPONSE_UNIQUE
  ignore:
    - inference # its names are those of the Open Inference Protocol
    - assay/rest # it describes HTTP routes, and shares messages with assay/v1
    - third_party
  ignore_only:
    # PeerService.Judge takes frames as cameras send them, so that one codec leaves the image where it lies.
    RPC_REQUEST_STANDARD_NAME: [assay/v1/peer.proto]
breaking:
  use:
    - FILE
