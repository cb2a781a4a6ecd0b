import type { SendingOptions } from '../../../actors/processor/sending.ts';
import { Outbox } from '../../../src/notifications/outbox.ts';
import type { Senders } from '../../../src/notifications/senders.ts';
import { systemTimers } from '../../../src/platform/timers.ts';
import type { Logger } from '../../../src/runtime/types.ts';

/** Records messages instead of sending them. If `isDown` is true, sending fails. */
export class RecordingSenders implements Senders {
  readonly sent: unknown[] = [];
  isDown = false;

  readonly http: Senders['http'] = ({ url, body, headers }) =>
    this.#take({ url, headers: Object.fromEntries(headers), body });
  readonly mail: Senders['mail'] = ({ host }, mail) => this.#take({ host, ...mail });
  readonly slack: Senders['slack'] = ({ webhookUrl }, message) => this.#take({ webhookUrl, ...message });
  readonly fluent: Senders['fluent'] = ({ tag }, record) => this.#take({ tag, ...record });

  async #take(message: unknown): Promise<void> {
    if (this.isDown) throw new Error('the receiver is down');
    this.sent.push(message);
  }
}

export function sendingOptions(
  log: Logger,
  senders: Senders = new RecordingSenders(),
  notifyChat: SendingOptions['notifyChat'] = () => undefined,
): SendingOptions {
  const account = { host: 'mx', port: 25, username: '', password: '', from: '', subjectPrefix: '[S] ' };
  const elastic = {
    urls: ['http://e1', 'http://e2'],
    index: 'logs',
    indexDateFormat: '2006',
    username: 'u',
    password: 'p',
  };
  return {
    log,
    senders,
    publicUrl: 'https://jobs/',
    notifyChat,
    outbox: new Outbox({ log, count: () => undefined, timers: systemTimers, nowMs: () => performance.now() }),
    accounts: {
      mail: { p1: { ...account, host: 'p1' } },
      defaultMail: account,
      slack: { team1: { webhookUrl: 'http://chat/x', botName: '' } },
      elastic: { es1: elastic },
      fluent: { host: '127.0.0.1', port: 24_224, tag: 'dkron' },
    },
  };
}
