import type { JobName, WallMs } from '../../common/units.ts';
import {
  amount,
  bytes,
  constant,
  count,
  later,
  listOf,
  nullable,
  oneOf,
  record,
  type Shape,
  type Static,
  text,
} from '../../encoding/shapes.ts';

/** Roles in ascending order. Each role includes the permissions of the previous ones. */
export const roles = ['viewer', 'runner', 'operator', 'admin'] as const;
export type Role = (typeof roles)[number];

/** `everywhere` ends the first steps, in which root and the node's user need no token on loopback. */
export const tokenRules = ['reachable', 'everywhere'] as const;
export type TokenRule = (typeof tokenRules)[number];

/** A stored API token. Only the hash of its secret is stored. */
export const accessToken = record({
  /** SHA-256 of the secret, in hexadecimal. */
  hash: text(),
  /** A unique name for display. */
  name: text(),
  role: oneOf(...roles),
  /** Restricts the token to jobs whose names start with this prefix. Empty for all jobs. */
  jobs: text(),
  createdAtMs: amount<WallMs>(),
  /** When the token expires, or null if it doesn't. */
  expiresAtMs: nullable(amount<WallMs>()),
});
export type AccessToken = Static<typeof accessToken>;

/** A row of the table that assigns roles to the groups of people who log in with single sign-on. */
export const loginGroup = record({
  /** The name of the group as the provider sends it, or `*` for all people. */
  group: text(),
  role: oneOf(...roles),
  /** Restricts the role to jobs whose names start with this prefix. Empty for all jobs. */
  jobs: text(),
});
export type LoginGroup = Static<typeof loginGroup>;

/** The prefixes of the names of the jobs that a requester may run. Undefined if they may run all. */
export const runnableJobs = later(listOf(text()));

/** Who requested a change, and from which address. */
export const requester = record({
  /** The name of the token, or `local` if no token was required. */
  who: text(),
  from: text(),
  atMs: amount<WallMs>(),
  runnable: runnableJobs,
  /** Set if the requester is not an admin. */
  isOperator: later(constant(true)),
});
export type Requester = Static<typeof requester>;

/** The jobs with programs that operators had saved when the cluster was upgraded to 0.14. They count as an admin's. */
export const operatorsAtUpgrade = record({
  atMs: amount<WallMs>(),
  /** `prefix`: that of the jobs which the operator may save. */
  operators: listOf(record({ name: text(), prefix: text(), jobs: listOf(text<JobName>()) })),
});
export type OperatorsAtUpgrade = Static<typeof operatorsAtUpgrade>;

/** One entry of the audit log. */
export interface AuditRecord extends Requester {
  readonly action: string;
  /** The affected job, pool, token or node. Empty if the action affects the whole cluster. */
  readonly about: string;
  /** If `about` is an ID, the jobs that it stands for, such as `load and 3 more`. Earlier releases don't store them. */
  readonly jobs?: string;
  /** The ID of the run that was started or planned. */
  readonly run?: string;
  /** The parameters that the request has set, as `name=value`. Long ones are cut off. */
  readonly params?: readonly string[];
}

const auditRecord = record({
  by: record({ who: text(), from: text(), atMs: amount<WallMs>() }),
  action: text(),
  about: text(),
  jobs: later(text()),
  run: later(text()),
  params: later(listOf(text())),
});

export const auditShape: Shape<AuditRecord> = {
  write: ({ who, from, atMs, runnable: _, ...others }, here) =>
    auditRecord.write({ by: { who, from, atMs }, ...others }, here),
  read(plain, here) {
    const { by, ...others } = auditRecord.read(plain, here);
    return { ...by, ...others };
  },
};

export const auditRange = record({
  first: count(),
  /** The number that the next audit record will get. */
  end: count(),
  /** Who has made the routine requests that were recorded in the latest hour with any. Hours count from 1970. */
  routine: later(record({ hour: count(), callers: listOf(record({ who: text(), records: count() })) })),
});
export type AuditRange = Static<typeof auditRange>;

/** A person who has logged in at the OpenID provider. */
export const loginSession = record({
  /** SHA-256 of the session's secret, in hexadecimal. */
  hash: text(),
  /** The name of the person, for display and for the audit log. */
  name: text(),
  /** The groups of the person, which determine the permissions. */
  groups: listOf(text()),
  /** When the provider has last confirmed the login. */
  confirmedAtMs: amount<WallMs>(),
  /** From this time on, the provider must confirm the login again before the session is used. */
  refreshAtMs: amount<WallMs>(),
  /** The provider's tokens. They are encrypted with the session's secret, which only the client has. */
  sealed: bytes,
  /** Identifies the latest attempt to refresh the session, so that only one server refreshes it at a time. */
  refresh: text(),
  refreshEndsMs: amount<WallMs>(),
});
export type LoginSession = Static<typeof loginSession>;
