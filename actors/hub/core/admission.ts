import { hasOldRelease } from '../../../src/common/old-releases.ts';
import type { WallMs } from '../../../src/common/units.ts';
import type { Hello, RefusalReason } from '../../../src/outbound/messages.ts';
import type { AgentReport, AgentSession, OutboundAgent, RegistrationToken } from '../../../src/state/nodes/records.ts';
import { objectionTo, objectionToReturn } from '../../../src/state/nodes/registration.ts';
import {
  crontabsTag,
  httpConnectionsTag,
  kubernetesTag,
  maxExecutionsTag,
  type OwnTag,
  onlyTag,
  riskyFolderTag,
  shortLivedTag,
  silentKeeperTag,
  stoppingTag,
  uploadErrorTag,
} from '../../../src/state/nodes/targets.ts';

const limits = {
  /** Longer values in the report of an agent are cut off, because each server stores and lists them. */
  reportedCharacters: 512,
  /** How many starts of an agent the servers may have forgotten, if they were restored from older data. */
  forgottenStarts: 1_000_000,
} as const;

/** The tags that an agent may set. None of them lets a job select the agent. */
const reportedTags: readonly OwnTag[] = [
  crontabsTag,
  httpConnectionsTag,
  kubernetesTag,
  onlyTag,
  'carillon_started',
  shortLivedTag,
  stoppingTag,
  riskyFolderTag,
  silentKeeperTag,
  uploadErrorTag,
  maxExecutionsTag,
  'version',
];

/** Leaves out everything that an agent may not claim. The tags are sorted as in the state. */
export function checkedReport({ epoch, address, isLeaving, tags }: AgentReport): AgentReport {
  const pairs = reportedTags.flatMap((tag) => {
    const value = tags[tag];
    return value === undefined ? [] : [[tag, value.slice(0, limits.reportedCharacters)] as const];
  });
  return {
    epoch,
    address: /^[\w.:-]{1,64}$/.test(address) ? address : '',
    isLeaving,
    tags: Object.fromEntries(pairs),
  };
}

/** The number of processes of the agent that have connected. Without a limit, an agent could make it overflow. */
export function checkedSerial({ serial }: Hello, before: AgentSession | undefined): number {
  const known = before?.serial ?? 0;
  return Math.max(known, Math.min(serial, known + limits.forgottenStarts));
}

/** What the cluster knows about the name that an agent claims. */
export interface Situation {
  readonly agent: OutboundAgent | undefined;
  readonly session: AgentSession | undefined;
  /** The token that the agent has sent. Undefined if it is unknown. */
  readonly token: RegistrationToken | undefined;
  /** Set if the key is that of a short-lived host that was removed for its absence. `token` is the one that it had used. */
  readonly lapsed: { readonly token: RegistrationToken | undefined } | undefined;
  /** Whether the key belongs to an agent that was removed. */
  readonly isKeyRevoked: boolean;
  /** Whether a node that gossips has this name. */
  readonly isNameOfMember: boolean;
  readonly isFull: boolean;
  readonly nowMs: WallMs;
}

export type Verdict =
  | { readonly type: 'accept' }
  /** Another process of the agent is connected. If it still responds, this one is a copy. Otherwise it is accepted. */
  | { readonly type: 'probe'; readonly session: AgentSession }
  | { readonly type: 'refuse'; readonly reason: RefusalReason };

const refuse = (reason: RefusalReason): Verdict => ({ type: 'refuse', reason });

function objectionToRegistration(hello: Hello, situation: Situation): RefusalReason | null {
  const { agent, token, lapsed, isKeyRevoked, isFull, nowMs } = situation;
  const isReturning = lapsed !== undefined && hello.token === null;
  if (hello.token === null && !isReturning) return isKeyRevoked ? 'removed' : 'unknown_agent';
  // The token is checked first, so that only its owners learn which names exist.
  const objection = isReturning ? objectionToReturn(lapsed.token, nowMs) : objectionTo(token, hello.name, nowMs);
  if (objection !== null) return objection;
  if (agent !== undefined) return 'name_taken';
  if (isFull) return 'too_many_agents';
  // Copies of a key that was registered before may be in other hands. The servers don't remember all such keys.
  return isKeyRevoked || (hello.serial > 0 && !isReturning) ? 'key_revoked' : null;
}

/** Decides whether the agent may connect. `key` is the fingerprint of its certificate. */
export function judge(hello: Hello, key: string, situation: Situation): Verdict {
  const { agent, session, isNameOfMember } = situation;
  const objection = agent?.key === key ? null : objectionToRegistration(hello, situation);
  if (objection !== null) return refuse(objection);
  if (isNameOfMember) return refuse('name_taken');
  if (hasOldRelease(hello.report.tags)) return refuse('old_release');
  if (session === undefined) return { type: 'accept' };
  // A slow server may still have a hello on which the agent has given up.
  if (session.instance === hello.instance)
    return hello.attempt > session.attempt ? { type: 'accept' } : refuse('outdated');
  // A copy of the data directory doesn't know the processes that have connected since it was made. If the servers don't
  // know those that the agent does, they were restored from older data.
  const isSuccessor = hello.formerInstances.includes(session.instance) || hello.serial > session.serial;
  if (!isSuccessor) return refuse('copy');
  return session.end === null ? { type: 'probe', session } : { type: 'accept' };
}
