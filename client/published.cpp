#include "client/published.hpp"

#include <utility>

#include "client/driver.hpp"
#include "penstock/failure.hpp"

namespace penstock::client {
namespace {

// The maximum size of an answer that contains its value, which travels through the scheduler.
constexpr std::size_t kMostInAnswer = std::size_t{64} << 20;

std::string text_of_failure(const detail::Outcome& outcome) {
  return "the task of the published value has failed: " + penstock::Failure{outcome.error, ""}.text();
}

void reply(Driver& driver, v1::GivenValue given) {
  driver.handle(Replied{std::make_shared<Reply>(Reply{{}, std::move(given)})});
}

// Returns the error of the scheduler's answer.
absl::Status status_of(const absl::StatusOr<v1::ClusterAnswer>& answer) {
  if (!answer.ok()) return answer.status();
  return answer->error().empty() ? absl::OkStatus() : absl::NotFoundError(answer->error());
}

}  // namespace

// ---- for the owner ------------------------------------------------------------------------------

void Published::publish(const std::string& name, std::string signature, detail::CellPtr value,
                        std::function<void(absl::Status)> done) {
  detail::CellPtr before;  // destroyed after the lock is released
  {
    const detail::MutexLock lock(mutex_);
    before = std::exchange(values_[name], value);
  }
  const auto question = std::make_shared<Question>();
  question->request.mutable_publish()->set_name(name);
  question->request.mutable_publish()->set_signature(std::move(signature));
  question->answer = [weak = driver_.weak_from_this(), name, value,
                      done = std::move(done)](const absl::StatusOr<v1::ClusterAnswer>& answer) {
    absl::Status status = status_of(answer);
    if (const auto driver = weak.lock()) driver->published_.answered(name, value, status.ok());
    done(std::move(status));
  };
  driver_.ask(question, name);
}

void Published::answered(const std::string& name, const detail::CellPtr& value, bool is_published) {
  {
    const detail::MutexLock lock(mutex_);
    const auto found = values_.find(name);
    if (!is_published && found != values_.end() && found->second == value) values_.erase(found);
    if (values_.contains(name)) return;
  }
  driver_.handle(NameWithdrawn{name});  // it was withdrawn before the core knew it, or an earlier value was replaced
}

void Published::withdraw(const std::string& name) {
  std::map<std::string, detail::CellPtr>::node_type withdrawn;  // destroyed after the lock is released
  {
    const detail::MutexLock lock(mutex_);
    withdrawn = values_.extract(name);
  }
  if (!withdrawn.empty()) driver_.handle(NameWithdrawn{name});
}

void Published::asked(v1::AskedValue&& asked) {
  v1::GivenValue given;
  given.set_asker(asked.asker());
  given.set_request(asked.request());
  detail::CellPtr value;
  {
    const detail::MutexLock lock(mutex_);
    if (const auto found = values_.find(asked.name()); found != values_.end()) value = found->second;
  }
  if (!value) {
    given.set_error("the value '" + asked.name() + "' is no longer published: its owner has withdrawn it");
    return reply(driver_, std::move(given));
  }
  value->watch([weak = driver_.weak_from_this(), given = std::move(given), value, lost = asked.lost()]() mutable {
    if (const auto driver = weak.lock()) driver->published_.give(std::move(given), value, lost);
  });
}

// The cell has settled.
void Published::give(v1::GivenValue given, const detail::CellPtr& value, bool lost) {
  const detail::Outcome& outcome = value->outcome();
  if (outcome.error) {
    given.set_error(text_of_failure(outcome));
    return reply(driver_, std::move(given));
  }
  const bool is_stored = outcome.kept.size() == 1 && outcome.bytes().empty();
  // If the other client could not read the value, this one finds out whether it still exists.
  if (const LocationPtr where = is_stored && !lost ? driver_.location_of(*outcome.kept[0].value) : nullptr) {
    given.set_value(where->details);
    given.set_kept(true);
    return reply(driver_, std::move(given));
  }
  const detail::CellPtr here = driver_.bring(detail::Encoded(outcome));
  here->watch([weak = driver_.weak_from_this(), given = std::move(given), here]() mutable {
    const auto driver = weak.lock();
    if (!driver) return;
    const detail::Outcome& all = here->outcome();
    if (all.error) {
      given.set_error(text_of_failure(all));
    } else if (all.bytes().size() > kMostInAnswer) {
      given.set_error(
          "the published value has " + std::to_string(all.bytes().size()) +
          " bytes, and its worker cannot be reached from here; at most 64 MiB can be sent through the scheduler");
    } else {
      given.set_value(std::string(all.bytes()));
    }
    reply(*driver, std::move(given));
  });
}

// ---- for others ---------------------------------------------------------------------------------

void Published::ask(v1::ClusterRequest request, const QueryPtr& query,
                    std::function<void(absl::StatusOr<v1::ClusterAnswer>)> answer) {
  const auto question = std::make_shared<Question>(Question{std::move(request), std::move(answer)});
  {
    const detail::MutexLock lock(query->mutex);
    if (query->dropped) return;
    query->question = question;
  }
  driver_.ask(question);
  bool dropped = false;  // before the core knew the question
  {
    const detail::MutexLock lock(query->mutex);
    dropped = query->dropped;
  }
  if (dropped) driver_.handle(QuestionDropped{question});
}

void Published::drop(Query& query) {
  QuestionPtr question;
  {
    const detail::MutexLock lock(query.mutex);
    query.dropped = true;
    question = query.question.lock();
  }
  if (question) driver_.handle(QuestionDropped{std::move(question)});
}

void Published::get(const std::string& name, const std::string& signature, const QueryPtr& query, Got got) {
  v1::ClusterRequest request;
  request.mutable_get()->set_name(name);
  request.mutable_get()->set_signature(signature);
  const auto inline_value = [got](absl::StatusOr<v1::ClusterAnswer> answer) {
    if (const absl::Status status = status_of(answer); !status.ok()) return got(status);
    const auto bytes = std::make_shared<const std::string>(std::move(*answer->mutable_value()));
    got(proto_values::Bytes{*bytes, bytes});
  };
  const auto answered = [weak = driver_.weak_from_this(), request, query, got,
                         inline_value](absl::StatusOr<v1::ClusterAnswer> answer) {
    if (!answer.ok() || !answer->kept()) return inline_value(std::move(answer));
    v1::KeptValue where;
    const auto driver = weak.lock();
    if (!driver || !where.ParseFromString(answer->value())) {
      return got(absl::DataLossError("cannot read the scheduler's answer, or the client is closed"));
    }
    driver->fetcher().read(
        std::move(where), [weak, request, query, got, inline_value](absl::StatusOr<proto_values::Bytes> bytes) mutable {
          const auto alive = weak.lock();
          if (bytes.ok() || !alive) return got(std::move(bytes));
          // Its owner brings it, and has it made again if necessary.
          request.mutable_get()->set_lost(true);
          alive->published().ask(request, query, inline_value);
        });
  };
  ask(request, query, answered);
}

}  // namespace penstock::client
