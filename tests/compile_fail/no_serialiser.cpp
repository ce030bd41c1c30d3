// expect: type is not an aggregate and has no serialiser; add `PENSTOCK_CLASS(Name, a, b);` with its members
#include <penstock/task.hpp>

class Account {
 public:
  int balance() const { return balance_; }

 private:
  int balance_ = 0;
};

int main() {
  std::string out;
  penstock::encode(Account(), out);
}
