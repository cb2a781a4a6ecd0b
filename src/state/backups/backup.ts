import { isNodeName } from '../../common/servers.ts';
import { type JobName, type LogIndex, type NodeName, type Stamp, stamp, type WallMs } from '../../common/units.ts';
import { crc32c } from '../../encoding/crc32c.ts';
import {
  DecodeError,
  decodePlain,
  encodePlain,
  encodeStored,
  FieldReader,
  type Plain,
  plainStringMap,
} from '../../encoding/msgpack.ts';
import { amount, later, listOf, long, record, type Static, text } from '../../encoding/shapes.ts';
import type { StoreSnapshot } from '../../store/port.ts';
import { isOwnTokenName } from '../access/access.ts';
import { auditKey } from '../access/audit-log.ts';
import type { CalendarRecord } from '../calendars/records.ts';
import {
  type PreviousAttempt,
  type PreviousNote,
  previousAttempt,
  previousNote,
  previousRun,
} from '../conversion/previous-records.ts';
import { noNode } from '../inbound/records.ts';
import { type AppliedJob, isJustApplied } from '../jobs/applied-records.ts';
import { decodeJob, encodeJob } from '../jobs/job-codec.ts';
import type { JobRecord } from '../jobs/records.ts';
import { isUpgradingFrom013, release014Level } from '../machine/command-levels.ts';
import type { Backup, BackupOrigin } from '../machine/reads.ts';
import { StoredTables } from '../machine/stored-tables.ts';
import { type ExpectedNode, type OutboundRecord, outboundRecord } from '../nodes/records.ts';
import { isShortLivedNode } from '../nodes/targets.ts';
import { plainOutput } from '../outputs/compressed-outputs.ts';
import type { SchedulePause } from '../pauses/records.ts';
import { pausedJobKey } from '../pauses/schedule-pauses.ts';
import { rateError } from '../pools/rates.ts';
import { idOfCause } from '../problems/causes.ts';
import { problemLimits } from '../problems/limits.ts';
import { partKey } from '../problems/problem-reads.ts';
import type { Acknowledgement } from '../problems/records.ts';
import { parentsOf } from '../runs/chains/after.ts';
import { isRunKey } from '../runs/launch/run-keys.ts';
import { type BackedUpWork, backedUpWork } from '../runs/not-done/saved-records.ts';
import { encodedPlansOf } from '../runs/planned/plan-lists.ts';
import { withoutSleepingPlan } from '../runs/planned/restore-plans.ts';
import { type AttemptRecord, absentRuns, outputKey, type Run, startedRuns } from '../runs/records.ts';
import { isEarlier } from '../runs/storage/attempt-reads.ts';
import { attemptCodec, decodeRun, encodeRun, isBareRunOf } from '../runs/storage/run-codec.ts';
import { type SecretRecord, secretRecord } from '../secrets/records.ts';
import type { ImportSource } from './command-fields.ts';
import { deliveriesOf, workOf } from './export-work.ts';
import { jobDowngrader, runForPreviousRelease, workForPreviousRelease } from './previous-format.ts';
import {
  type BackedUpAudit,
  type BackedUpChanges,
  type BackedUpDelivery,
  type BackedUpPool,
  type BackedUpSettings,
  backedUpAudit,
  backedUpChanges,
  backedUpDelivery,
  backedUpPool,
  backedUpSettings,
  jobAttachments,
} from './records.ts';
import { healthOf } from './saved-health.ts';

const limits = {
  /** Maximum size of one frame in a backup file, in bytes. A frame that claims to be longer is corrupt. */
  backupFrameBytes: 8 << 20,
  /** One command restores the records of a frame, which takes some milliseconds. */
  auditRecordsPerFrame: 500,
} as const;

/*
 * Format of a backup file (docs/api/backup.md): a line of text, followed by frames:
 *
 *   length of the rest u32, big-endian · kind u8 · MessagePack tuple
 *
 * The last frame contains the number of previous frames and the CRC-32C checksum of all previous bytes.
 */
const FORMAT_LINE = new TextEncoder().encode('carillon-backup 1\n');
const HEAD_BYTES = 5;

/** Kinds must never be changed or reused. */
export const frameKinds = {
  header: 1,
  job: 2,
  execution: 3,
  note: 4,
  pool: 5,
  calendar: 6,
  secret: 7,
  run: 8,
  outbound: 9,
  work: 10,
  delivery: 11,
  audit: 12,
  changes: 13,
  end: 255,
} as const;

/** Thrown if a file is not a valid, complete backup. The message contains the reason. */
export class BackupInvalid extends Error {
  override readonly name = 'BackupInvalid';
}

export interface Frame {
  readonly kind: number;
  /** The encoded tuple. It is a view of the input buffer, not a copy. */
  readonly body: Uint8Array;
}

/** Whether the file starts like a backup of any version. */
export const isBackup = (start: Uint8Array): boolean => startsWith(start, FORMAT_LINE.subarray(0, -2));

/** Writes the frames of a backup and computes its checksum. */
export class FrameWriter {
  #checksum = 0;
  #frames = 0;

  begin(): Uint8Array {
    return this.#sum(FORMAT_LINE);
  }

  frame(kind: number, fields: readonly Plain[]): Uint8Array {
    return this.copy({ kind, body: encodeStored(fields) });
  }

  /** Copies a frame from another backup. */
  copy({ kind, body }: Frame): Uint8Array {
    this.#frames += 1;
    return this.#sum(frameBytes(kind, body));
  }

  end(): Uint8Array {
    return frameBytes(frameKinds.end, encodePlain([this.#frames, this.#checksum]));
  }

  #sum(bytes: Uint8Array): Uint8Array {
    this.#checksum = crc32c(bytes, this.#checksum);
    return bytes;
  }
}

function frameBytes(kind: number, body: Uint8Array): Uint8Array {
  // A backup has millions of frames, so they share the buffers of Node.js.
  const bytes = Buffer.allocUnsafe(HEAD_BYTES + body.length);
  bytes.writeUInt32BE(body.length + 1);
  bytes[4] = kind;
  bytes.set(body, HEAD_BYTES);
  return bytes;
}

/**
 * Parses a backup that arrives in pieces of any size. Don't act on its frames before `finish` has confirmed that the
 * file is complete.
 */
export class FrameParser {
  /** Received bytes that the checksum doesn't include yet. The first `#parsed` of them have been parsed. */
  #bytes: Uint8Array = new Uint8Array(0);
  #view = new DataView(this.#bytes.buffer);
  #parsed = 0;
  #checksum = 0;
  #frames = 0;
  #hasBegun = false;
  #hasEnded = false;

  /** Returns the frames that are complete. The last frame is only checked and not returned. Throws `BackupInvalid`. */
  *push(piece: Uint8Array): Generator<Frame> {
    this.#append(piece);
    if (!this.#hasBegun) this.#begin();
    for (let frame = this.#next(); frame !== null; frame = this.#next()) {
      if (frame.kind === frameKinds.end) this.#end(frame.body);
      else {
        this.#frames += 1;
        yield frame;
      }
    }
  }

  /** Throws `BackupInvalid` if the file is incomplete or damaged. */
  finish(): void {
    if (!this.#hasEnded) throw new BackupInvalid('the backup is incomplete: its end is missing');
  }

  /** A backup has millions of frames, so the checksum is only updated once for each piece. */
  #append(piece: Uint8Array): void {
    this.#checksum = this.#checksumUpTo(this.#parsed);
    const rest = this.#bytes.subarray(this.#parsed);
    this.#bytes = rest.length === 0 ? piece : Buffer.concat([rest, piece]);
    this.#view = new DataView(this.#bytes.buffer, this.#bytes.byteOffset, this.#bytes.byteLength);
    this.#parsed = 0;
  }

  #checksumUpTo(end: number): number {
    return crc32c(this.#bytes.subarray(0, end), this.#checksum);
  }

  #begin(): void {
    if (this.#bytes.length < FORMAT_LINE.length) return;
    if (!startsWith(this.#bytes, FORMAT_LINE)) {
      const isOurs = isBackup(this.#bytes);
      throw new BackupInvalid(isOurs ? 'the backup was created by a newer version' : 'the file is not a backup');
    }
    this.#hasBegun = true;
    this.#parsed = FORMAT_LINE.length;
  }

  #next(): Frame | null {
    const start = this.#parsed;
    if (!this.#hasBegun || start === this.#bytes.length) return null;
    if (this.#hasEnded) throw new BackupInvalid('the backup is damaged: there is data after its end');
    if (start + HEAD_BYTES > this.#bytes.length) return null;
    const length = this.#view.getUint32(start);
    if (length < 1 || length > limits.backupFrameBytes) {
      throw new BackupInvalid(`the backup is damaged: a frame has an invalid length (${length} bytes)`);
    }
    const end = start + HEAD_BYTES - 1 + length;
    if (end > this.#bytes.length) return null;
    this.#parsed = end;
    return { kind: this.#view.getUint8(start + 4), body: this.#bytes.subarray(start + HEAD_BYTES, end) };
  }

  #end(body: Uint8Array): void {
    const reader = fieldsOf({ kind: frameKinds.end, body });
    const checksum = this.#checksumUpTo(this.#parsed - HEAD_BYTES - body.length);
    if (reader.number() !== this.#frames || reader.number() !== checksum) {
      throw new BackupInvalid('the backup is damaged: its checksum is wrong');
    }
    this.#hasEnded = true;
  }
}

/** Decodes the fields of a frame. Throws `DecodeError`. */
const fieldsOf = ({ kind, body }: Frame): FieldReader => new FieldReader(decodePlain(body), `frame ${kind}`);

function startsWith(bytes: Uint8Array, start: Uint8Array): boolean {
  return bytes.length >= start.length && start.every((byte, at) => bytes[at] === byte);
}

const backupHeader = record({
  /** The version of Carillon that created the backup. */
  version: text(),
  node: text<NodeName>(),
  createdAtMs: amount<WallMs>(),
  appliedIndex: amount<LogIndex>(),
  /** The last stamp (unique ID of a run) that was used in the cluster. */
  lastStamp: long<Stamp>(),
  jobs: amount(),
  /** Id of the cluster. Null if the backup is from a release that didn't store this. */
  clusterId: later(text(), null),
  /** Settings of the cluster. Null if the backup is from a release before 0.2.0. */
  settings: later(backedUpSettings, null),
  /** The agents of the cluster. Null if the backup is from a release before 0.4.0. */
  agents: later(listOf(text<NodeName>()), null),
  /** The level of the rules that the cluster had adopted. 0 if the backup is from a release before 0.14. */
  ruleLevel: later(amount(), 0),
});
export type BackupHeader = { readonly type: 'header' } & Static<typeof backupHeader>;

/** Says what a restore has to derive or convert, because the release of the backup didn't store it. */
export function importSourceOf({ version, lastStamp, ruleLevel }: BackupHeader): ImportSource {
  // Backups contain the lists of their jobs since release 0.9, and their health since 0.11.
  const minor = Number(/^0\.(\d+)\./.exec(version)?.[1] ?? Number.POSITIVE_INFINITY);
  return { lastStamp, hasLists: minor >= 9, hasHealth: minor >= 11, hasEarlierDefaults: ruleLevel < release014Level };
}

const attachmentsRecord = record(jobAttachments);
type JobAttachments = Static<typeof attachmentsRecord>;

interface BackupJob extends JobAttachments {
  readonly type: 'job';
  readonly job: JobRecord;
}

export type BackupRecord =
  | BackupHeader
  | BackupJob
  | { readonly type: 'execution'; readonly record: PreviousAttempt; readonly output: Uint8Array }
  | { readonly type: 'note'; readonly stamp: Stamp; readonly note: PreviousNote }
  | { readonly type: 'run'; readonly run: Run }
  | { readonly type: 'outbound'; readonly record: OutboundRecord }
  | ({ readonly type: 'work' } & BackedUpWork)
  | ({ readonly type: 'delivery' } & BackedUpDelivery)
  | ({ readonly type: 'audit' } & BackedUpAudit)
  | ({ readonly type: 'changes' } & BackedUpChanges)
  | ({ readonly type: 'pool' } & BackedUpPool)
  | ({ readonly type: 'calendar' } & CalendarRecord)
  /** The secret is encrypted, as in the state. */
  | ({ readonly type: 'secret' } & SecretRecord);

/** Decodes a frame. The result contains copies and no views of the frame's bytes. Throws `BackupInvalid`. */
export function decodeFrame(frame: Frame): BackupRecord {
  try {
    return read(frame);
  } catch (error) {
    if (error instanceof BackupInvalid) throw error;
    const reason = error instanceof DecodeError || error instanceof Error ? error.message : String(error);
    throw new BackupInvalid(`the backup can't be read: ${reason}`);
  }
}

/** Returns what the key of the secrets has encrypted in a record. Null if nothing. */
export function sealedPartOf(one: BackupRecord): Uint8Array | null {
  if (one.type === 'secret') return one.sealed;
  return one.type === 'outbound' && one.record.type === 'identity' ? one.record.identity.sealed : null;
}

/** Returns a frame with the job, which is disabled. */
export const disableJob = ({ job, ...attachments }: BackupJob): Frame => ({
  kind: frameKinds.job,
  body: encodePlain(jobFields(encodeJob({ ...job, disabled: true }), attachments)),
});

const jobFields = (job: Uint8Array, attachments: JobAttachments): readonly Plain[] => [
  job,
  ...(attachmentsRecord.write(attachments, '') as readonly Plain[]),
];

function read(frame: Frame): BackupRecord {
  const reader = fieldsOf(frame);
  switch (frame.kind) {
    case frameKinds.header:
      return { type: 'header', ...backupHeader.read(reader.rest(), '') };
    case frameKinds.job:
      return { type: 'job', job: decodeJob(reader.bytes()), ...attachmentsRecord.read(reader.rest(), '') };
    case frameKinds.execution:
      return {
        type: 'execution',
        record: withPossibleName(previousAttempt.decode(reader.bytes())),
        output: reader.bytes(),
      };
    case frameKinds.note:
      return { type: 'note', stamp: stamp(reader.bigint()), note: previousNote.decode(reader.bytes()) };
    case frameKinds.run:
      return { type: 'run', run: withPossiblePlan(previousRun.decode(reader.bytes())) };
    case frameKinds.pool:
      return { type: 'pool', ...withPossibleRate(backedUpPool.read(reader.rest(), '')) };
    case frameKinds.calendar:
      return { type: 'calendar', name: reader.string(), days: reader.stringMap() };
    case frameKinds.secret:
      return { type: 'secret', ...secretRecord.read(reader.rest(), '') };
    case frameKinds.outbound:
      return { type: 'outbound', record: withPossibleKey(outboundRecord.read(reader.rest(), '')) };
    case frameKinds.work:
      return { type: 'work', ...withPossibleWork(backedUpWork.read(reader.rest(), '')) };
    case frameKinds.delivery:
      return { type: 'delivery', ...withPossibleIds(backedUpDelivery.read(reader.rest(), '')) };
    case frameKinds.audit:
      return { type: 'audit', ...withPossibleCount(backedUpAudit.read(reader.rest(), '')) };
    case frameKinds.changes:
      return { type: 'changes', ...backedUpChanges.read(reader.rest(), '') };
    default:
      throw new BackupInvalid(`the backup contains frames of kind ${frame.kind}, so it was created by a newer version`);
  }
}

/** The node name becomes part of a storage key. An invalid name would stop every server that applies the record. */
function withPossibleName(record: AttemptRecord): AttemptRecord {
  if (record.node !== noNode && !isNodeName(record.node))
    throw new BackupInvalid('the backup contains an invalid node name');
  if (record.compressedBytes !== undefined) throw new BackupInvalid('the backup contains an invalid attempt');
  return record;
}

/** The same applies to the key of a planned run, and to the reason of one that didn't start. */
function withPossiblePlan(run: Run): Run {
  const isValid =
    (run.plan === undefined || isRunKey(run.plan.id)) && (run.absence === undefined || run.reason !== undefined);
  if (!isValid || run.attempts.length > 0) throw new BackupInvalid('the backup contains an invalid run');
  return run;
}

/** These texts become parts of keys too. */
const isKeyPart = (part: string): boolean => Buffer.byteLength(part) <= KEY_PART_BYTES && !part.includes('\0');
const KEY_PART_BYTES = 300;

function withPossibleWork(work: BackedUpWork): BackedUpWork {
  const isValid = work.runs.every(({ purpose }) => purpose.type !== 'part' && isKeyPart(purpose.id));
  if (!isValid) throw new BackupInvalid('the backup contains an invalid record of work that is not done');
  return work;
}

function withPossibleIds(given: BackedUpDelivery): BackedUpDelivery {
  const { id, keys, work } = given.delivery;
  if (![id, work.id, ...keys].every(isKeyPart)) throw new BackupInvalid('the backup contains an invalid delivery');
  return { ...given, body: given.body.slice() };
}

function withPossibleCount(audit: BackedUpAudit): BackedUpAudit {
  if (audit.records.length > limits.auditRecordsPerFrame)
    throw new BackupInvalid('the backup contains an invalid audit log');
  return audit;
}

function withPossibleRate(pool: BackedUpPool): BackedUpPool {
  if (pool.rate !== undefined && rateError(pool.rate) !== null)
    throw new BackupInvalid('the backup contains an invalid rate');
  return pool;
}

function withPossibleKey(given: OutboundRecord): OutboundRecord {
  if (!isNodeName(keyOfOutbound(given))) throw new BackupInvalid('the backup contains an invalid record of an agent');
  return given;
}

function keyOfOutbound(given: OutboundRecord): string {
  if (given.type === 'token') return given.token.hash;
  if (given.type === 'identity') return given.identity.fingerprint;
  return given.type === 'agent' ? given.agent.name : given.node.name;
}

/** Number of jobs to read at a time, which takes a few milliseconds. */
const JOBS_PER_READ = 128;
/** Approximate size of a piece of the file. Creating a piece takes a few milliseconds. */
const PIECE_BYTES = 64 << 10;

/**
 * Exports a snapshot of the state as a backup file. Running and waiting work continues in the original cluster, so the
 * backup only lists it.
 */
export function exportState(snapshot: StoreSnapshot, origin: BackupOrigin): Backup {
  const pieces = joinFrames(framesOf(new StoredTables(snapshot), origin));
  return {
    next: () => {
      const { value, done } = pieces.next();
      return done === true ? null : value;
    },
    close: () => snapshot.close(),
  };
}

/**
 * Combines frames into larger pieces. If `frames` yields null, the current piece ends early, so that the actor can
 * handle other messages.
 */
function* joinFrames(frames: Iterable<Uint8Array | null>): Generator<Uint8Array> {
  let piece: Uint8Array[] = [];
  let bytes = 0;
  for (const frame of frames) {
    if (frame !== null) {
      piece.push(frame);
      bytes += frame.length;
    }
    if (bytes < PIECE_BYTES && frame !== null) continue;
    yield Buffer.concat(piece);
    piece = [];
    bytes = 0;
  }
  yield Buffer.concat(piece);
}

/** Yields the frames of the backup. In between, yields null wherever the actor may handle other messages. */
function* framesOf(snapshot: StoredTables, origin: BackupOrigin): Generator<Uint8Array | null> {
  const isPrevious = origin.hasPreviousFormat === true;
  const writer = new FrameWriter();
  yield writer.begin();
  const { lastStamp, jobCount: jobs } = snapshot.meta();
  const header = {
    ...origin,
    appliedIndex: snapshot.appliedIndex(),
    lastStamp,
    jobs,
    settings: settingsOf(snapshot, origin),
    ruleLevel: isPrevious ? 0 : (snapshot.single('ruleLevel') ?? 0),
  };
  yield writer.frame(frameKinds.header, backupHeader.write(header, '') as readonly Plain[]);
  // The log comes first, because the restore adds its own records, which would have to make room.
  yield* auditFrames(snapshot, writer, header);
  yield* sharedFrames(snapshot, writer);
  for (const node of isPrevious ? [] : snapshot.list('expectedNodes').filter(isLastingAgent))
    yield writer.frame(frameKinds.outbound, outboundRecord.write({ type: 'gossiping', node }, '') as readonly Plain[]);
  const attachmentsOf = attachmentsIn(snapshot);
  const downgrade = isPrevious ? jobDowngrader(snapshot) : undefined;
  for (const stored of parentsFirst(snapshot)) {
    if (stored === null) {
      yield null;
      continue;
    }
    const days = snapshot.list('jobDays', `${stored.name}\0`).flat();
    yield writer.frame(
      frameKinds.job,
      jobFields(encodeJob(downgrade?.(stored) ?? stored), {
        ...attachmentsOf(stored.name),
        days,
        health: healthOf(snapshot, stored, origin.createdAtMs),
        ...appliedPart(snapshot.get('appliedJobs', stored.name), isPrevious),
      }),
    );
    if (hasActivity(header)) yield* changeFrames(snapshot, writer, stored.name);
    yield* historyFrames(snapshot, writer, stored, isPrevious);
    yield* planFrames(snapshot, writer, stored.name, isPrevious);
    for (const work of workOf(snapshot, stored, origin.createdAtMs))
      yield writer.frame(
        frameKinds.work,
        backedUpWork.write(isPrevious ? workForPreviousRelease(work) : work, '') as readonly Plain[],
      );
    for (const delivery of deliveriesOf(snapshot, stored.name))
      yield writer.frame(frameKinds.delivery, backedUpDelivery.write(delivery, '') as readonly Plain[]);
  }
  yield writer.end();
}

function appliedPart(
  applied: AppliedJob | undefined,
  isPrevious: boolean,
): Pick<JobAttachments, 'isApplied' | 'applied'> {
  if (applied === undefined) return {};
  if (!isPrevious && !isJustApplied(applied)) return { applied };
  return applied.isEdited ? {} : { isApplied: true };
}

/** Empty lists are left out, so that servers of older releases can restore a backup that doesn't need them. */
const ifAny = <Key extends string, Item>(key: Key, items: readonly Item[] = []) =>
  (items.length === 0 ? {} : { [key]: items }) as { readonly [Name in Key]?: readonly Item[] };

/** The tokens that servers create for their own machines are left out. Each server creates its own. */
function settingsOf(snapshot: StoredTables, { defaultUntagged, hasPreviousFormat }: BackupOrigin): BackedUpSettings {
  const meta = snapshot.meta();
  const { clockChange, catchupWindow } = meta.timezone ?? {};
  const omitsDkronsRules = hasPreviousFormat === true || isUpgradingFrom013(snapshot);
  const loginGroups = snapshot.single('loginGroups');
  return {
    untagged: snapshot.untagged() ?? defaultUntagged,
    ...(meta.timezone === null ? {} : { timezone: meta.timezone.name }),
    tokenRule: snapshot.single('tokens') ?? null,
    tokens: snapshot.list('tokens').filter(({ name }) => !isOwnTokenName(name)),
    revoked: snapshot.single('revoked') ?? [],
    ...(loginGroups === undefined ? {} : { loginGroups }),
    ...ifAny('webhooks', snapshot.list('webhooks')),
    ...ifAny('runSummaries', snapshot.list('runSummaries')),
    ...ifAny('variables', snapshot.list('variables')),
    ...ifAny('pauses', activePauses(snapshot)),
    ...ifAny('cordons', snapshot.list('cordons')),
    ...ifAny('acknowledgements', acknowledgementsOf(snapshot)),
    ...ifAny('formerNames', snapshot.list('formerNames')),
    ...(clockChange !== undefined && (clockChange === 'once' || !omitsDkronsRules) && { clockChange }),
    ...ifAny('defaultRecipients', snapshot.single('defaultRecipients')),
    ...(catchupWindow !== undefined &&
      (catchupWindow.rule === 'half_interval' || !omitsDkronsRules) && { catchupWindow: catchupWindow.rule }),
    ...(snapshot.single('hasWeeklySummary') === false && { weeklySummary: 'never' }),
    ...ifAny('formerZones', meta.timezone?.former),
    ...ifAny('allowLists', hasPreviousFormat === true ? [] : snapshot.list('allowLists')),
  };
}

/** Problems get new IDs when they are restored, so an acknowledgement names the jobs that it applies to. */
function acknowledgementsOf(snapshot: StoredTables): readonly Acknowledgement[] {
  const current = snapshot.list('problems').flatMap(({ id, cause, acknowledgements }) => {
    const jobs: JobName[] = [];
    if (acknowledgements.length === 0) return [];
    snapshot.scan(
      'affectedJobs',
      partKey(id),
      (_, { job, end }) => end !== null || jobs.push(job) <= problemLimits.acknowledgedJobs,
    );
    return acknowledgements.map((one) =>
      jobs.length > problemLimits.acknowledgedJobs
        ? { ...one, cause: idOfCause(cause, one.state ?? 'failed') }
        : { ...one, names: jobs.filter((job) => job.startsWith(one.prefix)) },
    );
  });
  const waiting = (snapshot.single('acknowledged') ?? []).filter(
    ({ atMs }) => !current.some((one) => one.atMs === atMs),
  );
  return [...waiting, ...current];
}

const activePauses = (snapshot: StoredTables): readonly SchedulePause[] =>
  snapshot.list('schedulePauses').filter(({ isEnded }) => !isEnded);

/**
 * Pools, calendars, secrets and outbound agents, which have to be restored before the jobs that use them. Pools without a size are left
 * out, because they only exist while a job uses them.
 */
function* sharedFrames(snapshot: StoredTables, writer: FrameWriter): Generator<Uint8Array> {
  for (const { size, ...pool } of snapshot.list('pools'))
    if (size !== null)
      yield writer.frame(frameKinds.pool, backedUpPool.write({ ...pool, size }, '') as readonly Plain[]);
  for (const { name, days } of snapshot.list('calendars'))
    yield writer.frame(frameKinds.calendar, [name, plainStringMap(days)]);
  for (const secret of snapshot.list('secrets'))
    yield writer.frame(frameKinds.secret, secretRecord.write(secret, '') as readonly Plain[]);
  for (const one of outboundRecords(snapshot))
    yield writer.frame(frameKinds.outbound, outboundRecord.write(one, '') as readonly Plain[]);
}

/** A backup is restored to other servers. */
const isLastingAgent = ({ tags }: ExpectedNode): boolean => tags.server !== 'true' && !isShortLivedNode(tags);

type Rules = { readonly ruleLevel: number };

/** Upgrading from 0.13: it refuses a backup with the audit log or with the changes of jobs. */
const hasActivity = ({ ruleLevel }: Rules): boolean => ruleLevel >= release014Level;

function* auditFrames(snapshot: StoredTables, writer: FrameWriter, rules: Rules): Generator<Uint8Array> {
  if (!hasActivity(rules)) return;
  const { first, end } = snapshot.single('audit') ?? { first: 0, end: 0 };
  for (let start = first; start < end; start += limits.auditRecordsPerFrame) {
    const numbers = Array.from({ length: Math.min(limits.auditRecordsPerFrame, end - start) }, (_, at) => start + at);
    const records = numbers.flatMap((number) => snapshot.get('audit', auditKey(number)) ?? []);
    yield writer.frame(frameKinds.audit, backedUpAudit.write({ records }, '') as readonly Plain[]);
  }
}

function* changeFrames(snapshot: StoredTables, writer: FrameWriter, job: JobName): Generator<Uint8Array> {
  const changes = snapshot.list('jobChanges', `${job}\0`);
  if (changes.length > 0)
    yield writer.frame(frameKinds.changes, backedUpChanges.write({ job, changes }, '') as readonly Plain[]);
}

/** Identities come last, so that agents can only connect when they are known. */
function* outboundRecords(snapshot: StoredTables): Generator<OutboundRecord> {
  for (const agent of snapshot.list('outboundAgents')) {
    const session = snapshot.get('agentSessions', agent.name);
    const absence = session?.end && { awaySinceMs: session.end.atMs };
    const restored = session && { tags: session.report.tags, hasLeft: session.end?.how === 'left', ...absence };
    yield { type: 'agent', agent: { ...agent, ...(restored && { restored }) } };
  }
  for (const token of snapshot.list('registrationTokens')) yield { type: 'token', token };
  for (const identity of snapshot.list('clusterIdentities')) yield { type: 'identity', identity };
}

/**
 * Yields all jobs, parents before their children. Only the names of children are held in memory. In between, yields
 * null wherever the actor may handle other messages.
 */
// biome-ignore lint/complexity/noExcessiveCognitiveComplexity: split it before you add a case
function* parentsFirst(snapshot: StoredTables): Generator<JobRecord | null> {
  const childrenOf = new Map<string, string[]>();
  /** For each child, how many of its parents haven't been yielded yet. */
  const parentsLeft = new Map<string, number>();
  const parents: string[] = [];
  for (const stored of eachJob(snapshot)) {
    const parentsOfJob = stored === null ? [] : parentsOf(stored);
    if (stored === null || parentsOfJob.length === 0) {
      yield stored;
      if (stored?.dependentJobs != null) parents.push(stored.name);
      continue;
    }
    parentsLeft.set(stored.name, parentsOfJob.length);
    for (const parent of parentsOfJob) {
      const siblings = childrenOf.get(parent);
      if (siblings === undefined) childrenOf.set(parent, [stored.name]);
      else siblings.push(stored.name);
    }
  }
  // `parents` grows while it is iterated, because children may also be parents.
  for (const [at, parent] of parents.entries()) {
    for (const name of childrenOf.get(parent) ?? []) {
      const left = (parentsLeft.get(name) ?? 1) - 1;
      parentsLeft.set(name, left);
      if (left > 0) continue;
      parentsLeft.delete(name);
      yield snapshot.job(name) ?? null;
      parents.push(name);
    }
    if (at % JOBS_PER_READ === 0) yield null;
  }
  // Jobs with missing parents come last. They can exist after an incomplete restore.
  for (const name of parentsLeft.keys()) {
    yield snapshot.job(name) ?? null;
  }
}

/** Yields all jobs sorted by name, reading a limited number at a time. Yields null after each read. */
function* eachJob(snapshot: StoredTables): Generator<JobRecord | null> {
  let read = 0;
  for (const name of snapshot.names('jobs')) {
    yield snapshot.job(name) ?? null;
    read += 1;
    if (read % JOBS_PER_READ === 0) yield null;
  }
}

/** Returns a function that finds the records that belong to a job. */
function attachmentsIn(snapshot: StoredTables): (job: JobName) => JobAttachments {
  const pauses = activePauses(snapshot);
  return (job) => {
    const [id, firstName] = [snapshot.get('jobIds', job), snapshot.get('firstNames', job)];
    const urlSecret = snapshot.get('jobUrls', job);
    const dueInPauses = pauses.flatMap((pause) => {
      const paused = snapshot.get('pausedJobs', pausedJobKey(pause, job));
      return paused === undefined ? [] : [{ pause: pause.id, paused }];
    });
    return {
      ...(id === undefined ? {} : { id }),
      ...(firstName === undefined ? {} : { firstName }),
      ...ifAny('dueInPauses', dueInPauses),
      ...(urlSecret === undefined ? {} : { urlSecret }),
    };
  };
}

const runFrame = (writer: FrameWriter, run: Run): Uint8Array =>
  writer.frame(frameKinds.run, [encodeRun({ ...run, attempts: [] })]);

/** The planned runs of a job that aren't among its other runs. There can be a million, so most are copied undecoded. */
function* planFrames(
  snapshot: StoredTables,
  writer: FrameWriter,
  job: JobName,
  isPrevious: boolean,
): Generator<Uint8Array> {
  for (const bytes of encodedPlansOf(snapshot, job)) {
    if (!isPrevious && isBareRunOf(job, bytes)) {
      yield writer.frame(frameKinds.run, [bytes]);
      continue;
    }
    const run = { ...decodeRun(bytes), job };
    yield runFrame(writer, isPrevious ? runForPreviousRelease(run) : run);
  }
}

/** Each attempt has its own frame, because outputs can be long. */
function* historyFrames(
  snapshot: StoredTables,
  writer: FrameWriter,
  job: JobRecord,
  isPrevious: boolean,
): Generator<Uint8Array> {
  const { name, attemptsKept, notesKept, openRuns } = job;
  const runs = attemptsKept + openRuns === 0 ? [] : snapshot.list('runs', startedRuns(name));
  const separate = runs.some(({ more }) => more !== undefined) ? snapshot.list('attempts', `${name}\0`) : [];
  for (const attempt of [...runs.flatMap(({ attempts }) => attempts), ...separate].sort((a, b) =>
    isEarlier(a, b) ? -1 : 1,
  )) {
    const { shortOutput, compressedBytes: _, ...stored } = attempt;
    const output =
      shortOutput ??
      (attempt.outputBytes === 0 ? undefined : plainOutput(attempt, snapshot.get('outputs', outputKey(attempt))));
    const record = attemptCodec.encode(stored);
    yield writer.frame(frameKinds.execution, [record, output ?? new Uint8Array(0)]);
  }
  const absences = notesKept === 0 ? [] : snapshot.list('runs', absentRuns(name));
  for (const run of [...runs.map(withoutSleepingPlan), ...absences])
    yield runFrame(writer, isPrevious ? runForPreviousRelease(run) : run);
}
