// gen csv|jsonl EVENTS SEED RATE FOLDER: writes person.csv, auction.csv and bid.csv, or bid.jsonl.
#include "events.hpp"

int main(int count, char** words) {
  if (count != 6) return 2;
  const bool json = std::string(words[1]) == "jsonl";
  const Generator generate{std::stoul(words[3]), std::stol(words[4])};
  const auto open = [&](const char* name, const char* header) {
    std::FILE* file = std::fopen((std::string(words[5]) + "/" + name).c_str(), "w");
    if (file == nullptr) std::exit(1);
    std::fputs(header, file);
    return file;
  };
  std::FILE* persons = json ? nullptr : open("person.csv", "id,name,city,state,extra,time\n");
  std::FILE* auctions = json ? nullptr : open("auction.csv", "id,seller,category,item,extra,time,expires\n");
  std::FILE* bids = json ? open("bid.jsonl", "") : open("bid.csv", "auction,bidder,price,channel,url,extra,time\n");
  const char* bid_format =
      json ? R"({"auction":%ld,"bidder":%ld,"price":%ld,"channel":"%s","url":"%s","extra":"%s","time":%ld})"
             "\n"
           : "%ld,%ld,%ld,%s,%s,%s,%ld\n";
  for (long n = 0, events = std::stol(words[2]); n < events; ++n) {
    const Event event = generate(n);
    if (const auto* b = std::get_if<Bid>(&event)) {
      std::fprintf(bids, bid_format, b->auction, b->bidder, b->price, b->channel.c_str(), b->url.c_str(),
                   b->extra.c_str(), number(b->time));
    } else if (json) {
      continue;
    } else if (const auto* a = std::get_if<Auction>(&event)) {
      std::fprintf(auctions, "%ld,%ld,%ld,%s,%s,%ld,%ld\n", a->id, a->seller, a->category, a->item.c_str(),
                   a->extra.c_str(), number(a->time), number(a->expires));
    } else if (const auto* p = std::get_if<Person>(&event)) {
      std::fprintf(persons, "%ld,%s,%s,%s,%s,%ld\n", p->id, p->name.c_str(), p->city.c_str(), p->state.c_str(),
                   p->extra.c_str(), number(p->time));
    }
  }
  return std::fflush(nullptr) != 0;  // NOLINT(clang-analyzer-unix.Stream): the exit closes the files
}
