version: v2
modules:
  - path: .
    excludes: [third_party]
  - path: third_party # google.api.http
lint:
  use:
    - STANDARD
  except:
    # The zero value of ours has a meaning, and it is the safe one: UNDETERMINED, FALLBACK, PRIMARY, PENDING.
    - ENUM_ZERO_VALUE_SUFFIX
    # The HTTP routes in assay/rest use the messages of the gRPC calls.
    - RPC_REQUEST_RESPONSE_UNIQUE
    # A call may return the resource itself, as in AIP-131.
    - RPC_RESPONSE_STANDARD_NAME
  ignore:
    - inference # its names are those of the Open Inference Protocol
    - assay/rest # it describes HTTP routes, and shares messages with assay/v1
    - third_party
  ignore_only:
    # PeerService.Judge takes frames as cameras send them, so that one codec leaves the image where it lies.
    # In the other two files, two calls share a request.
    RPC_REQUEST_STANDARD_NAME: [assay/v1/peer.proto, assay/v1/agents.proto, assay/v1/review.proto]
breaking:
  use:
    - FILE
  # docs/reference/stability.md makes no promise for the engineer's calls, nor for the calls between nodes.
  ignore:
    - assay/rest # oasdiff checks the stable routes in this folder
    - assay/v1/collections.proto
    - assay/v1/drafts.proto
    - assay/v1/holder.proto
    - assay/v1/models.proto
    - assay/v1/peer.proto
    - assay/v1/products.proto
    - assay/v1/recipes.proto
    - assay/v1/replays.proto
    - assay/v1/testsets.proto
    - assay/v1/thresholds.proto
    - assay/v1/trials.proto
