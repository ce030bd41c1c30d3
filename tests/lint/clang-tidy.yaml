# Only checks whose findings are all worth fixing.
Checks: >
  -*,
  bugprone-assert-side-effect,
  bugprone-copy-constructor-init,
  bugprone-dangling-handle,
  bugprone-fold-init-type,
  bugprone-inaccurate-erase,
  bugprone-incorrect-roundings,
  bugprone-infinite-loop,
  bugprone-integer-division,
  bugprone-move-forwarding-reference,
  bugprone-sizeof-container,
  bugprone-sizeof-expression,
  bugprone-string-constructor,
  bugprone-suspicious-memset-usage,
  bugprone-suspicious-semicolon,
  bugprone-swapped-arguments,
  bugprone-throw-keyword-missing,
  bugprone-too-small-loop-variable,
  bugprone-undefined-memory-manipulation,
  bugprone-unused-raii,
  bugprone-unused-return-value,
  bugprone-use-after-move,
  performance-for-range-copy,
  performance-implicit-conversion-in-loop,
  performance-inefficient-algorithm,
  performance-move-const-arg,
  performance-move-constructor-init,
  performance-unnecessary-copy-initialization,
  performance-unnecessary-value-param,
  clang-analyzer-core.*,
  clang-analyzer-cplusplus.*,
  clang-analyzer-deadcode.DeadStores,
  clang-analyzer-unix.*
CheckOptions:
  performance-move-const-arg.CheckTriviallyCopyableMove: false
  performance-unnecessary-value-param.AllowedTypes: exception_ptr  # handlers take it by value, as in Asio
HeaderFilterRegex: '.*'  # clang_tidy.py drops the findings in exempt files
ExtraArgs: [
  -DASIO_HAS_CO_AWAIT, -DBOOST_ASIO_HAS_CO_AWAIT,  # Asio 1.22 does not detect the coroutines of clang
  -Xclang, -analyzer-config, -Xclang, max-nodes=5000,  # steps for each function; the default is too slow
]
