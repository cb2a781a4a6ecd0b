import { definition } from '../../../actors/notifier/actor.ts';
import type { NotifierCommand } from '../../../actors/notifier/protocol.ts';
import { logIndex, term, wallMs } from '../../../src/common/units.ts';
import type { Mail } from '../../../src/notifications/mail.ts';
import type { Senders } from '../../../src/notifications/senders.ts';
import { newSecretsKey, SecretKeys } from '../../../src/security/secret-keys.ts';
import { decodeEntry, levelOf } from '../../../src/state/machine/log-entries.ts';
import { testRules } from '../api/api-harness.ts';
import { ActorHarness } from '../fakes/fake-context.ts';
import { newsOf } from '../mail-news.ts';
import { NODE, StateHarness } from './state-harness.ts';

type Receiver = 'works' | 'is down' | 'is stuck';

/** The state and the notifier of the leader, with virtual time and simulated receivers. */
export class NotifiedWorld {
  readonly state: StateHarness;
  readonly mails: Mail[] = [];
  readonly chats: string[] = [];
  readonly requests: { readonly url: string; readonly body: string }[] = [];
  mailServer: Receiver = 'works';
  webServer: Receiver = 'works';
  /** Whether the next leader has `--mail-host`. */
  hasMailHost = true;
  /** The error with which a URL or an email address fails. */
  readonly errors = new Map<string, Error>();
  /** The error with which requests fail if their body contains a text. */
  readonly errorsByText = new Map<string, Error>();
  /** The URLs and addresses of all attempts, including those that have failed. */
  readonly attempts: string[] = [];
  #notifier: ActorHarness<NotifierCommand>;
  #returnedMails = 0;

  constructor(state = new StateHarness()) {
    this.state = state;
    this.#notifier = this.#startLeader(state.nowMs);
  }

  /** Starts a new leader, which knows only the state. */
  killLeader(): void {
    this.state.changes.length = 0;
    this.#notifier = this.#startLeader(this.#notifier.context.wallNow() + 1_000);
  }

  /** Lets time pass without a leader, which is much faster than `pass`. Returns the news of the next leader. */
  skip(ms: number): Promise<readonly string[]> {
    const settlingSeconds = 100;
    this.state.changes.length = 0;
    this.#notifier = this.#startLeader(this.#notifier.context.wallNow() + ms - settlingSeconds * 1_000);
    return this.pass(settlingSeconds);
  }

  sendTest(to: string): void {
    this.#notifier.deliverAsk({ type: 'sendTest', to });
  }

  /** Returns the news in the emails that are sent in this time. */
  async pass(seconds: number): Promise<readonly string[]> {
    const [notifier, state] = [this.#notifier, this.state];
    for (let second = 0; second < seconds; second += 1) {
      const changes = state.changes.splice(0);
      notifier.deliver({ type: 'changed', after: logIndex(0), appliedIndex: logIndex(1), changes });
      notifier.advance(1_000);
      await new Promise((resolve) => setImmediate(resolve));
      state.nowMs = wallMs(notifier.context.wallNow());
      this.#commitProposals();
    }
    const news = this.mails.slice(this.#returnedMails).map(newsOf);
    this.#returnedMails = this.mails.length;
    return news;
  }

  #startLeader(atMs: number): ActorHarness<NotifierCommand> {
    const notifier = new ActorHarness<NotifierCommand>('notifier', atMs);
    const reach = async (to: string, receiver: Receiver, receive: () => unknown): Promise<void> => {
      this.attempts.push(to);
      if (this.errors.has(to)) throw this.errors.get(to);
      if (receiver === 'is down') throw new Error('connection refused');
      if (receiver === 'is stuck') await new Promise(() => undefined);
      receive();
    };
    const senders: Senders = {
      http: ({ url, body }) =>
        reach(url, this.webServer, () => {
          for (const [text, error] of this.errorsByText) if (body.includes(text)) throw error;
          this.requests.push({ url, body });
        }),
      mail: (_, mail) => reach(mail.to, this.mailServer, () => this.mails.push(mail)),
      fluent: async () => undefined,
      slack: ({ webhookUrl }, { text }) => reach(webhookUrl, 'works', () => this.chats.push(text)),
    };
    const account = { host: 'mx', port: 25, username: '', password: '', from: '', subjectPrefix: '' };
    const mail = this.hasMailHost ? { account, payload: '' } : null;
    const settings = { mail, preWebhook: null, webhook: null, cronitorEndpoint: '', slackTeams: {} };
    notifier.start(
      definition,
      { nodeName: NODE, settings, publicUrl: 'https://jobs/' },
      {
        store: { open: () => this.state.store },
        senders,
        secretKeys: new SecretKeys({ file: '', keys: newSecretsKey() }),
        timers: { after: (delayMs, fire) => notifier.after(delayMs, fire).cancel },
        rules: () => testRules,
      },
    );
    const indexes = { barrier: logIndex(0), readableFrom: logIndex(0) };
    notifier.deliver({ type: 'leadership', term: term(1), leader: NODE, isLeader: true, ...indexes });
    return notifier;
  }

  /** Until the state has the rules of this release, a server is too old for its commands. */
  #commitProposals(): void {
    const [notifier, state] = [this.#notifier, this.state];
    for (const { message } of notifier.sent.splice(0)) {
      const { type, entry, sequence } = message as { type: string; entry: Uint8Array; sequence: number };
      if (type !== 'propose') continue;
      const { command, origin } = decodeEntry(entry);
      const response =
        levelOf(command) > (state.reader.single('ruleLevel') ?? 0)
          ? { type: 'proposalRefused', sequence, reason: 'servers_too_old' }
          : { type: 'proposalApplied', ...origin, result: state.apply(command), index: logIndex(1) };
      notifier.deliver(response as NotifierCommand);
    }
  }
}
