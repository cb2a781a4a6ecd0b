import { type Schema, text } from '../../../../src/encoding/json-schema.ts';
import { hasRoleFor } from '../../../../src/state/access/sessions.ts';
import { refuse } from '../refusals.ts';
import { route } from '../route.ts';
import type { Services } from '../services.ts';
import { eventSchema } from './event-schema.ts';
import { includesAudit, readSubscription } from './event-texts.ts';

const eventId: Schema<string> = { type: 'string', pattern: '^[0-9]+\\.[0-9]+$' };

const listenToEvents = route('GET /v1/events', {
  id: 'getEvents',
  tag: 'default',
  summary: 'Stream events over a WebSocket (docs/api/events.md).',
  access: 'viewer of the asked job, or of theirs',
  query: {
    topics: {
      ...text,
      description:
        'Topics, separated by commas: job, launch, execution, output, leader, member, pause, audit. Only admins can use `audit`.',
    },
    job: { ...text, description: 'Only events of this job.' },
    from: { ...eventId, description: 'Id of the last event that the client received. The stream continues after it.' },
  },
  responses: { 101: { description: 'The WebSocket is open.', 'x-messages': eventSchema } },
  errors: ['query_invalid', 'upgrade_required', 'overloaded'],
  handle({ query, caller, call }, { events, whenConsistent }: Pick<Services, 'events' | 'whenConsistent'>) {
    const { filter, from } = readSubscription(query, caller?.jobs);
    if (includesAudit(filter) && !hasRoleFor(caller, 'admin', query.job ?? caller?.jobs ?? ''))
      refuse('not_allowed', 'the topic `audit` requires the role admin');
    if (call.upgrade === null) return refuse('upgrade_required');
    return ({ reply }) => {
      const listen = (): void =>
        reply(() => {
          const listener =
            events.connect(filter, from) ??
            refuse('overloaded', 'Too many clients are connected to the event stream: try again later.');
          return () => call.upgrade?.(listener);
        });
      // The client was previously connected to another server, which had applied more of the log. This server catches
      // up first, so that it doesn't send events that the client has already received.
      if (from !== null && events.isAhead(from)) whenConsistent(listen);
      else listen();
    };
  },
});

export const eventRoutes = [listenToEvents];
