// expect: a pointer means nothing in another process
#include <penstock/task.hpp>

struct Node {
  int value;
  Node* next;
};

int main() {
  std::string out;
  penstock::encode(Node{}, out);
}
