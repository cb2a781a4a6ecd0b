import type { NodeName } from '../../src/common/units.ts';
import { notificationLimits } from '../../src/notifications/limits.ts';
import type { Mail } from '../../src/notifications/mail.ts';
import { SendLater, SendLimited, SendRefused } from '../../src/notifications/outbox.ts';
import { type Senders, slackRequest } from '../../src/notifications/senders.ts';
import { isLoopback } from '../../src/platform/loopback.ts';
import type { Context, Ref } from '../../src/runtime/types.ts';
import { sharedSettingsTag } from '../../src/state/nodes/targets.ts';
import type { Member } from '../membership/protocol.ts';
import type { GeneralChannel, HandedMessage } from './core/handed-messages.ts';
import type { NotifierCommand, TestReport } from './protocol.ts';

interface OtherServersOptions {
  readonly nodeName: NodeName;
  /** Whether connections to other servers are encrypted. Otherwise, URLs and headers with secrets are never sent. */
  readonly isEncrypted: boolean;
}

const handedMail = ({ thread, ...mail }: Mail): HandedMessage => ({ type: 'mail', ...mail, ...(thread && { thread }) });

/** How long another server may take for one attempt. */
const answerMs = {
  mail: 2 * notificationLimits.mailGreetingMs,
  http: 1.2 * notificationLimits.sendMs,
  run: 2 * notificationLimits.mailGreetingMs,
};

/**
 * Lets other servers send the messages that this one can't send, for example because only they have a mail server, or
 * can reach it. The connection may fail after the other server has sent a message, so it may arrive twice.
 */
export class OtherServers {
  readonly #context: Pick<Context<never>, 'ask' | 'enter'>;
  readonly #options: OtherServersOptions;
  #settings: ReadonlyMap<NodeName, ReadonlySet<string>> = new Map();

  constructor(context: Pick<Context<never>, 'ask' | 'enter'>, options: OtherServersOptions) {
    this.#context = context;
    this.#options = options;
  }

  update(members: readonly Member[]): void {
    const own = members.find(({ name }) => name === this.#options.nodeName);
    this.#settings = new Map(
      members.flatMap(({ name, status, tags }) => {
        const announced = tags[sharedSettingsTag];
        const isOther = name !== own?.name && tags.server === 'true' && tags.region === own?.tags.region;
        if (!isOther || status !== 'alive' || announced === undefined) return [];
        return [[name, new Set(announced.split(',').map((pair) => pair.replace(/:.*/s, '')))] as const];
      }),
    );
  }

  has(setting: GeneralChannel): boolean {
    return [...this.#settings.values()].some((settings) => settings.has(setting));
  }

  /** Returns a function that sends emails through a server with a mail server. Null if there is none. */
  mailElsewhere(): ((mail: Mail) => Promise<void>) | null {
    return this.has('mail-host') ? (mail) => this.send(handedMail(mail)) : null;
  }

  /** Asks one server after the other. Throws if none of them has sent the message. */
  async send(message: HandedMessage): Promise<void> {
    const setting = message.type === 'mail' ? 'mail-host' : message.type === 'run' ? message.channel : null;
    let problem = 'no other server can send it';
    for (const [node, settings] of this.#settings) {
      if (setting !== null && !settings.has(setting)) continue;
      const failure = await this.#ask(node, message);
      if (failure === null) return;
      problem = `${node}: ${failure}`;
    }
    throw new Error(problem);
  }

  #ask(node: NodeName, message: HandedMessage): Promise<string | null> {
    const notifier: Ref<NotifierCommand> = { actor: 'notifier', node };
    return new Promise((resolve) =>
      this.#context.enter(() =>
        this.#context.ask<NotifierCommand, TestReport>(
          notifier,
          { type: 'sendForServer', message },
          answerMs[message.type],
          (outcome) => resolve(outcome.ok ? outcome.reply.failure : 'no response'),
        ),
      ),
    );
  }

  /** Returns senders that hand a message over to another server if this one can't send it. */
  assist(own: Senders): Senders {
    /** Makes an attempt on this server, and then on the others. If all fail, throws the error of this server. */
    const withHelp = async (
      send: () => Promise<void>,
      message: HandedMessage,
      isFinal: (error: unknown) => boolean,
    ) => {
      try {
        await send();
      } catch (error) {
        if (isFinal(error) || this.#settings.size === 0) throw error;
        await this.send(message).catch(() => {
          throw error;
        });
      }
    };
    // If the receiver has rejected the message, it would reject it from other servers too. If the receiver's
    // address is a loopback address, other servers can't reach it.
    const isFinalFor = (url: string) => (error: unknown) =>
      !this.#options.isEncrypted ||
      !URL.canParse(url) ||
      isLoopback(new URL(url).hostname.replace(/^\[|\]$/g, '')) ||
      [SendRefused, SendLater, SendLimited].some((rejection) => error instanceof rejection);
    const http: Senders['http'] = (message) => {
      const { method, url, headers, body, accepted = '' } = message;
      const handed = { type: 'http', method, url, headers: Object.fromEntries(headers), body, accepted } as const;
      return withHelp(() => own.http(message), handed, isFinalFor(url));
    };
    return {
      ...own,
      http,
      mail: (account, mail) =>
        withHelp(
          () => own.mail(account, mail),
          handedMail(mail),
          (error) => error instanceof SendLater,
        ),
      slack: (team, message) => {
        const { method, url, headers, body } = slackRequest(team, message);
        const handed = { type: 'http', method, url, headers: Object.fromEntries(headers), body, accepted: '' } as const;
        return withHelp(() => own.slack(team, message), handed, isFinalFor(url));
      },
    };
  }
}
