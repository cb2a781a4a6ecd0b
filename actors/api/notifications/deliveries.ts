import { flag, nullable, objectOf, optional, text, time, type ValueOf } from '../../../src/encoding/json-schema.ts';
import { hasRoleFor, type Permissions } from '../../../src/state/access/sessions.ts';
import type { StateReads } from '../../../src/state/machine/state-reader.ts';
import type { Channel } from '../../../src/state/notifications/channels.ts';
import type { ChannelState } from '../../../src/state/notifications/records.ts';
import { timeOf } from '../server/answers.ts';

export const lastDeliverySchema = {
  ...nullable(
    objectOf({
      at: time,
      delivered: flag,
      test: { ...flag, description: 'Whether the message was a test.' },
      reason: optional({ ...text, description: 'Why the message was not delivered.' }),
      response: optional({
        ...text,
        description: 'The whole error, with the response of the receiver. Only for admins.',
      }),
    }),
  ),
  description: 'Null if nothing was sent yet.',
};

export function lastDeliveryJson(
  caller: Permissions | null,
  last: ChannelState | undefined,
): ValueOf<typeof lastDeliverySchema> {
  if (last === undefined) return null;
  const { atMs, failure, isTest } = last;
  const response = hasRoleFor(caller, 'admin', '') ? failure?.response : undefined;
  return { at: timeOf(atMs), delivered: failure === null, test: isTest, reason: failure?.reason, response };
}

export const undeliveredSchema = optional({
  ...text,
  description: 'Why messages to this recipient do not arrive now.',
});

/** Returns why one of these channels doesn't deliver. Undefined if they all work, as far as is known. */
export const undeliveredReason = (state: Pick<StateReads, 'get'>, channels: readonly Channel[]): string | undefined =>
  channels.flatMap(({ key }) => state.get('channelStates', key)?.failure?.reason ?? [])[0];
