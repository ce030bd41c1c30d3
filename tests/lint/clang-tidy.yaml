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
  custom-*,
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
  bugprone-unused-return-value.AllowCastToVoid: true  # the cast says that it is meant
  bugprone-unused-return-value.CheckedReturnTypes: ''  # Asio also returns the error_code that it stores in an argument
  performance-move-const-arg.CheckTriviallyCopyableMove: false
  performance-unnecessary-value-param.AllowedTypes: exception_ptr  # handlers take it by value, as in Asio
  performance-unnecessary-value-param.IgnoreCoroutines: false
HeaderFilterRegex: '.*'  # clang_tidy.py drops the findings in exempt files
ExtraArgs: [
  -w,  # the build reports the warnings of the compiler
  -DASIO_HAS_CO_AWAIT, -DBOOST_ASIO_HAS_CO_AWAIT,  # Asio 1.22 does not detect the coroutines of clang
  -Xclang, -analyzer-config, -Xclang, max-nodes=5000,  # steps for each function; the default is too slow
]
# In version 22, bugprone-string-constructor overlooks the constructors of std::string that take a length.
CustomChecks:
  - Name: string-constructor
    Query: |
      match cxxConstructExpr(
        hasDeclaration(cxxConstructorDecl(hasName("basic_string"), hasParameter(0, hasType(isInteger())))),
        hasArgument(0, anyOf(
          expr(anyOf(characterLiteral(), integerLiteral(equals(0)), unaryOperator(hasOperatorName("-")))).bind("wrong"),
          integerLiteral().bind("length"))))
      match cxxConstructExpr(
        hasDeclaration(cxxConstructorDecl(hasName("basic_string"), hasParameter(0, hasType(pointerType())))),
        hasArgument(1, anyOf(
          expr(anyOf(integerLiteral(equals(0)), unaryOperator(hasOperatorName("-")))).bind("wrong"),
          integerLiteral().bind("length"))),
        optionally(hasArgument(0, expr(anyOf(
          stringLiteral(), declRefExpr(to(varDecl(hasInitializer(ignoringParenImpCasts(stringLiteral()))))))).bind("literal"))))
    Diagnostic:
      - {BindName: wrong, Level: Warning, Message: "the length is a character, zero or negative"}
      - {BindName: literal, Level: Warning, Message: "the length may exceed the literal: use a std::string_view, which is checked"}
      - {BindName: length, Level: Warning, Message: "suspiciously large length"}  # see is_usual_length() in clang_tidy.py
