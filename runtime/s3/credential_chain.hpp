// Chooses the source of the credentials, in the order of AWS's command line tool.
#pragma once

#include "runtime/s3/credential_services.hpp"

namespace penstock::detail::s3 {

// Reads the variables and files again, and asks the first source that they configure. If that source fails or is not
// supported, it throws, because the next one would be another identity.
Credentials find_credentials(const CredentialServices& services);

}  // namespace penstock::detail::s3
