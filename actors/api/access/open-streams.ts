import type { AnswerStream, Exchange, WebSocketListener } from '../server/http.ts';
import { type AuthServices, callerOf, hashOf } from './authentication.ts';

/** The status of RFC 6455 for a violated policy. */
const POLICY_VIOLATION = 1008;

interface OpenStream {
  readonly secret: string;
  /** What the secret allowed when the stream began. */
  readonly permissions: string;
  readonly end: () => void;
}

/** Ends the WebSockets and streamed responses of tokens and logins that are no longer valid, or have other permissions. */
export class OpenStreams {
  readonly #open = new Set<OpenStream>();

  /** Returns an exchange whose stream is watched, if it gets one. */
  watch(services: AuthServices, secret: string, exchange: Exchange): Exchange {
    const abortListeners: (() => void)[] = [];
    const begin = (end: () => void): (() => void) => {
      const open = { secret, permissions: permissionsOf(services, secret), end };
      this.#open.add(open);
      return () => void this.#open.delete(open);
    };
    const { upgrade } = exchange;
    return {
      ...exchange,
      onAborted: (listener) => {
        abortListeners.push(listener);
        exchange.onAborted(listener);
      },
      stream: (head) => {
        const stream = exchange.stream(head);
        const forget = begin(() => {
          stream.cut();
          for (const listener of abortListeners) listener();
        });
        exchange.onAborted(forget);
        return streamUntil(stream, forget);
      },
      upgrade: upgrade && ((listener) => upgrade(watchedSocket(listener, begin))),
    };
  }

  /** Must be called every second, and after a revocation. */
  check(services: AuthServices): void {
    const current = new Map<string, string>();
    for (const open of this.#open) {
      const permissions = current.get(open.secret) ?? permissionsOf(services, open.secret);
      current.set(open.secret, permissions);
      if (permissions === open.permissions && permissions !== NONE) continue;
      this.#open.delete(open);
      open.end();
    }
  }
}

const NONE = 'none';

function permissionsOf(services: AuthServices, secret: string): string {
  const caller = callerOf(services, secret, hashOf(secret));
  return caller?.ok === true ? JSON.stringify(caller.value) : NONE;
}

const streamUntil = (stream: AnswerStream, ended: () => void): AnswerStream => ({
  write: (chunk) => stream.write(chunk),
  get isBehind() {
    return stream.isBehind;
  },
  whenReady: (ready) => stream.whenReady(ready),
  end: () => {
    ended();
    stream.end();
  },
  cut: () => {
    ended();
    stream.cut();
  },
});

function watchedSocket(listener: WebSocketListener, begin: (end: () => void) => () => void): WebSocketListener {
  let forget = (): void => undefined;
  return {
    opened: (socket) => {
      forget = begin(() => socket.close(POLICY_VIOLATION, 'the token is no longer valid'));
      listener.opened(socket);
    },
    received: (message) => listener.received?.(message),
    drained: () => listener.drained(),
    closed: () => {
      forget();
      listener.closed();
    },
  };
}
