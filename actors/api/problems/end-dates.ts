import type { WallMs } from '../../../src/common/units.ts';
import { jobName } from '../../../src/common/units.ts';
import { callsOpsgenie, opsgenieEnd } from '../../../src/notifications/webhook-recipes.ts';
import { endDateOf, isNearEnd, isShortLived } from '../../../src/security/lifetimes.ts';
import type { StateReads } from '../../../src/state/machine/state-reader.ts';
import type { RegistrationToken } from '../../../src/state/nodes/records.ts';
import { tokenIdOf } from '../../../src/state/nodes/registration.ts';
import { endDateTags } from '../../../src/state/nodes/targets.ts';
import { causeOf } from '../../../src/state/problems/causes.ts';
import type { Problem, ProblemCause, ReportFinding } from '../../../src/state/problems/records.ts';
import type { ClusterMember } from '../nodes/cluster-view.ts';

/** Reading all calendars and tokens takes too long for each search for problems. */
const SEARCH_MS = 30_000;

type Reads = Pick<StateReads, 'list' | 'scan' | 'single' | 'job'>;

/** Finds the calendars, certificates, tokens and services that run out soon. */
export class EndDates {
  readonly #state: Reads;
  #searchedMs = 0;
  #foundBefore: ReadonlySet<string> | null = null;

  constructor(state: Reads) {
    this.#state = state;
  }

  /** Returns what differs from the open problems. */
  findChanges(open: readonly Problem[], members: readonly ClusterMember[], nowMs: WallMs): readonly ReportFinding[] {
    if (Math.abs(nowMs - this.#searchedMs) < SEARCH_MS) return [];
    this.#searchedMs = nowMs;
    const known = new Map(open.filter(({ cause }) => cause.code === 'end_date').map(({ cause }) => [cause.key, cause]));
    const found = [
      ...endingCalendars(this.#state, nowMs),
      ...endingTokens(this.#state, known, nowMs),
      ...endingRegistrationTokens(this.#state, known, nowMs),
      ...endingCertificates(members),
      ...endingChannels(this.#state),
    ];
    const keys = new Set(found.map(({ key }) => key));
    // A restarted node announces its certificates a moment after itself, so a problem only ends after two searches.
    const ended = [...known.values()].filter(({ key }) => !keys.has(key) && this.#foundBefore?.has(key) === false);
    const changed = found.filter(({ key, values }) => values.join() !== known.get(key)?.values.join());
    this.#foundBefore = keys;
    return [
      ...changed.map((cause) => ({ cause, isReported: true })),
      ...ended.map((cause) => ({ cause, isReported: false })),
    ];
  }
}

function endingCalendars(state: Reads, nowMs: WallMs): readonly ProblemCause[] {
  return state.list('calendars').flatMap(({ name, days }) => {
    const date = Object.keys(days).sort().at(-1);
    if (date === undefined || !isNearEnd({ validFromMs: 0, expiresAtMs: Date.parse(date) }, nowMs)) return [];
    if (!hasEnabledJob(state, name)) return [];
    return causeOf('end_date', {
      thing: `the calendar ${name}`,
      date,
      advice: `Add later days: carillon calendars set ${name} FILE`,
    });
  });
}

function hasEnabledJob(state: Reads, calendar: string): boolean {
  const prefix = `${calendar}\0`;
  let isFound = false;
  state.scan('calendarUsers', prefix, (key) => {
    isFound = state.job(jobName(key.slice(prefix.length)))?.disabled === false;
    return !isFound;
  });
  return isFound;
}

/** A token that has expired before anybody was told can't be in use. */
function endingTokens(state: Reads, known: ReadonlyMap<string, ProblemCause>, nowMs: WallMs): readonly ProblemCause[] {
  return state.list('tokens').flatMap(({ name, createdAtMs, expiresAtMs }) => {
    const life = expiresAtMs === null ? null : { validFromMs: createdAtMs, expiresAtMs };
    if (life === null || isShortLived(life) || !isNearEnd(life, nowMs)) return [];
    const advice = 'Replace it: carillon tokens create, and then carillon tokens revoke';
    const cause = causeOf('end_date', { thing: `the API token ${name}`, date: endDateOf(life), advice });
    return life.expiresAtMs > nowMs || known.has(cause.key) ? cause : [];
  });
}

/** Hosts that start from an image with such a token would exit. A token for a few days only serves to add certain hosts. */
function endingRegistrationTokens(
  state: Reads,
  known: ReadonlyMap<string, ProblemCause>,
  nowMs: WallMs,
): readonly ProblemCause[] {
  return state.list('registrationTokens').flatMap((token) => {
    const date = endOfRegistrations(token, nowMs);
    if (date === null) return [];
    const id = tokenIdOf(token.hash);
    const advice = `New hosts then can't register. Replace it: carillon nodes add, and then carillon nodes revoke ${id}`;
    const cause = causeOf('end_date', { thing: `the registration token ${id} for ${token.name}*`, date, advice });
    return token.expiresAtMs > nowMs || known.has(cause.key) ? cause : [];
  });
}

/** Null unless the token is in lasting use, and its end is near. */
function endOfRegistrations(token: RegistrationToken, nowMs: WallMs): string | null {
  const { uses, maxUses, createdAtMs, expiresAtMs } = token;
  const life = { validFromMs: createdAtMs, expiresAtMs };
  if (uses === 0 || maxUses === 1 || (isShortLived(life) && token.isShortLived !== true)) return null;
  if (maxUses - uses <= Math.ceil(maxUses / 10)) return `${maxUses} hosts have registered with it`;
  return isNearEnd(life, nowMs) ? endDateOf(life) : null;
}

/** Moving an on-call team takes months, so this problem opens at once. */
function endingChannels(state: Reads): readonly ProblemCause[] {
  const { date, successorUrl } = opsgenieEnd;
  const advice = `Move to Jira Service Management, and let the URL of the channel begin with ${successorUrl}`;
  const channels = state.list('webhooks').filter(({ url }) => callsOpsgenie(url));
  return channels.map(({ name }) =>
    causeOf('end_date', { thing: `Opsgenie, the service of webhook:${name},`, date, advice }),
  );
}

function endingCertificates(members: readonly ClusterMember[]): readonly ProblemCause[] {
  const causes: ProblemCause[] = [];
  const add = (thing: string, date: string | undefined, advice: string): void => {
    if (date !== undefined) causes.push(causeOf('end_date', { thing, date, advice }));
  };
  const present = members.filter(({ status }) => status === 'alive' || status === 'failed');
  for (const { name, tags } of present) {
    const [ofToken, ofHttps] = [tags[endDateTags.nodes], tags[endDateTags.http]];
    add(
      `the join token of ${name}`,
      ofToken,
      `Renew it: carillon certs ${tags.server === 'true' ? 'server' : 'agent'} ${name}`,
    );
    // HTTPS can use the certificate in the join token.
    if (ofHttps !== ofToken) add(`the HTTPS certificate of ${name}`, ofHttps, 'Replace its files');
  }
  const [ofAuthority] = present.flatMap(({ tags }) => tags[endDateTags.authority] ?? []).sort();
  add("the cluster's CA", ofAuthority, 'Create a new one, with new join tokens: carillon certs');
  return causes;
}
