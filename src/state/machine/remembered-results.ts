import type { JobName, Stamp } from '../../common/units.ts';
import { amount, listOf, long, oneOf, record, type Shape, type Static, tagged, text } from '../../encoding/shapes.ts';
import { deliveryOutcomes } from '../inbound/requests.ts';
import { jobWithProgress } from '../jobs/job-codec.ts';
import type { CommandResult } from './command-results.ts';
import type { RefusalCode } from './refusals.ts';

/** A newer release may have stored an error code that this release doesn't know. */
const refusal = { code: text<RefusalCode>(), message: text() };

const commandResult: Shape<CommandResult> = tagged({
  done: ['done', record({})],
  job: ['job', record({ job: jobWithProgress })],
  launched: ['launched', record({ runStamp: long<Stamp>() })],
  delivered: ['delivered', record({ outcome: oneOf(...deliveryOutcomes), message: text(), runStamp: long<Stamp>() })],
  imported: ['imported', record({ refusals: listOf(record({ job: text<JobName>(), ...refusal })) })],
  partlyDone: ['partlyDone', record({ refusals: listOf(record({ at: amount(), ...refusal })) })],
  refused: ['refused', record(refusal)],
});

/** The result of a command, stored so that a command that is sent twice is applied only once (guarantee P5). */
export const rememberedResult = record({ epoch: amount(), sequence: amount(), result: commandResult });
export type RememberedResult = Static<typeof rememberedResult>;
