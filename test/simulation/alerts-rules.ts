import { type Job, markOf, type Receiver, receivers, SECRET, teams } from './alerts-scenario.ts';
import type { Attempt, History } from './alerts-world.ts';

/** One application of a rule. `isKept` is false if Carillon has broken it. */
export interface Check {
  readonly rule: string;
  readonly about: string;
  readonly isKept: boolean;
}

/** The interface must show a broken channel within this time. */
const SHOWN_WITHIN_MS = 60_000;

const isNotice = ({ text }: Attempt): boolean => /Notifications\*? (?:of|to) /.test(text);

const acceptedBy = ({ attempts }: History, { address }: Receiver): readonly Attempt[] =>
  attempts.filter((one) => one.address === address && one.isAccepted);

const breakageOf = ({ scenario }: History, receiver: Receiver) =>
  scenario.breakages.find((one) => one.receiver === receiver);

/** Whether the receiver accepts nothing from some time on. */
function staysBroken(history: History, receiver: Receiver): boolean {
  const breakage = breakageOf(history, receiver);
  return breakage?.untilS === Number.POSITIVE_INFINITY && breakage.defect !== 'is picky';
}

function recipientsOf({ scenario }: History, { recipients }: Job): readonly Receiver[] {
  return recipients === 'default' ? scenario.defaults : recipients === 'none' ? [] : recipients;
}

/** When nothing happens any more, only the messages to broken receivers are repeated. */
function* checkLoops(history: History): Generator<Check> {
  for (const receiver of receivers) {
    const late = history.attempts.filter(({ address, atMs }) => address === receiver.address && atMs > history.calmMs);
    const isKept = late.length === 0 || (staysBroken(history, receiver) && late.every((one) => !one.isAccepted));
    yield { rule: 'messages end when nothing happens', about: receiver.label, isKept };
  }
}

function* checkFailures(history: History): Generator<Check> {
  for (const job of history.scenario.jobs) {
    const runs = history.runs.filter((run) => run.job === job.name);
    const recipients = recipientsOf(history, job);
    for (const receiver of receivers) {
      const about = `${job.name} and ${receiver.label}`;
      const messages = acceptedBy(history, receiver).filter((one) => !isNotice(one) && one.text.includes(job.name));
      if (!recipients.includes(receiver)) {
        yield { rule: 'only the recipients of a job are notified of it', about, isKept: messages.length === 0 };
        continue;
      }
      const sinceMs = job.recipients === 'default' ? history.defaultsSetMs + 1_000 : 0;
      const last = runs.at(-1);
      // A new default recipient learns of the jobs that are still failing, unless it is a program.
      const lastsUntilEnd = last?.fails === true && (receiver.isPerson || last.atMs > sinceMs);
      const wasReachable = breakageOf(history, receiver) === undefined;
      const failure = runs.find(({ fails, atMs }) => fails && atMs > sinceMs);
      if (staysBroken(history, receiver) || !(lastsUntilEnd || (wasReachable && failure !== undefined))) continue;
      const isKept = messages.some(({ text }) => /failed|failure/.test(text));
      yield { rule: 'each recipient that works gets a failure', about, isKept };
    }
  }
}

function* checkChannels(history: History): Generator<Check> {
  const { scenario, attempts, views } = history;
  for (const receiver of receivers) {
    const { label: about, address } = receiver;
    const isShown = (titles: readonly string[]): boolean => titles.some((title) => title.includes(` to ${about} `));
    const refused = attempts.find((one) => one.address === address && !one.isAccepted && !isNotice(one));
    if (refused === undefined) {
      const isKept = views.every(({ channelProblems }) => !isShown(channelProblems));
      yield { rule: 'a channel that has delivered all messages about jobs is no problem', about, isKept };
    }
    if (refused === undefined || !staysBroken(history, receiver)) continue;
    const isDisturbed =
      Math.abs((scenario.killLeaderAtS ?? Number.NEGATIVE_INFINITY) * 1_000 - refused.atMs) < SHOWN_WITHIN_MS;
    const later = isDisturbed ? views.slice(-1) : views.filter(({ atMs }) => atMs > refused.atMs + SHOWN_WITHIN_MS);
    yield {
      rule: 'a broken channel is a problem',
      about,
      isKept: later.every((view) => isShown(view.channelProblems)),
    };
    for (const other of scenario.defaults.filter((one) => !staysBroken(history, one))) {
      const notices = acceptedBy(history, other).filter(({ text }) => text.includes(` to ${about} are not delivered`));
      const rule = 'the other default recipients learn once of a broken channel';
      // A message can arrive twice if its leader is killed.
      const mostNotices = scenario.killLeaderAtS === null ? 1 : 2;
      yield {
        rule,
        about: `${about} and ${other.label}`,
        isKept: notices.length >= 1 && notices.length <= mostNotices,
      };
    }
  }
}

function* checkPrivacy(history: History): Generator<Check> {
  for (const receiver of receivers) {
    const hidden = [SECRET, ...teams.filter((team) => (receiver.team ?? team) !== team).map(markOf)];
    const sent = history.attempts.filter(({ address }) => address === receiver.address);
    const isKept = sent.every(({ text }) => hidden.every((part) => !text.includes(part)));
    yield { rule: "a message contains no URL, and no other team's output", about: receiver.label, isKept };
  }
  for (const { atMs, ofTeams } of history.views) {
    for (const [team, text] of ofTeams) {
      const hidden = [SECRET, ...teams.filter((other) => other !== team).map(markOf)];
      const leak = text.split('\n').find((response) => hidden.some((part) => response.includes(part)));
      yield {
        rule: "a team sees no secret URL, and no other team's output or address",
        about: `${team} at ${atMs}: ${leak}`,
        isKept: leak === undefined,
      };
    }
  }
}

export const checksOf = (history: History): readonly Check[] =>
  [checkLoops, checkFailures, checkChannels, checkPrivacy].flatMap((check) => [...check(history)]);
