import { readJob } from '../../../../state/jobs/spelling/read-job.ts';
import { type Placement, writeRunOn } from '../../../format/run-on.ts';
import { usualRepeat, writeRepeat } from '../../../format/schedule-text.ts';
import { ownZone } from '../../../format/zone.ts';
import { type Draft, isHeartbeat, valueAt, withValue } from './draft.ts';

/** A new job runs on one node, even if the cluster runs jobs without tags on all nodes. */
const onOneNode = (placement: Placement): Draft => ({ tags: writeRunOn({ count: 1, tags: {} }, placement) });

export const newJob = (placement: Placement): Draft =>
  readJob({ schedule: writeRepeat(usualRepeat), timezone: ownZone, executor: 'shell', ...onOneNode(placement) }).job;

/** Returns a further step of a chain. It runs where its parent has run, and notifies the same people. */
export function newChild(parent: Draft, placement: Placement): Draft {
  const where = isHeartbeat(parent)
    ? onOneNode(placement)
    : { placement: 'parent', ...(parent.per_node === true && { per_node: true }) };
  const { job } = readJob({ parent_job: parent.name, executor: 'shell', ...where });
  const all = valueAt(parent, 'notify.to');
  // A ping URL monitors one job, so the successes of the child would hide the failures of the parent.
  const recipients = Array.isArray(all) ? all.filter((one) => !/^(?:\w+:)?ping:/.test(String(one))) : [];
  const isNotifying = recipients.length > 0 || parent.owner_email !== undefined;
  const copied = ['owner', 'owner_email', ...(isNotifying ? ['notify.on', 'notify.repeat'] : [])];
  const child = copied.reduce((before, path) => withValue(before, path, valueAt(parent, path)), job);
  return withValue(child, 'notify.to', recipients);
}
