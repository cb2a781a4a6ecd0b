/**
 * A message with the addresses of its sender and receiver. It only contains plain data, because it is copied to other
 * threads and encoded for other nodes.
 */
export interface Envelope {
  /** Id of the receiving actor. */
  readonly to: string;
  readonly from: string;
  /** The sender's node. Null for this node. */
  readonly fromNode: string | null;
  /**
   * Id of a request. Undefined if the sender expects no answer. An actor never uses an id twice until the process of
   * its node ends, even if the actor is restarted.
   */
  readonly askId?: number;
  /** Set on an answer: the `askId` of the request. */
  readonly replyTo?: number;
  /** Why a request failed: the receiver's mailbox was full (`rejected`), or the receiver doesn't exist (`dead`). */
  readonly failed?: 'rejected' | 'dead';
  /** Set on an answer to another node: the type of the original message, which determines how the answer is encoded. */
  readonly question?: string;
  /** Set on messages from other nodes: their encoded size. It limits how many bytes may wait for an actor. */
  readonly wireBytes?: number;
  readonly body: unknown;
}

/** Control messages between the runtimes of two threads. */
export type Notice =
  /**
   * An actor of the sending thread was started or restarted. The receiving thread may send it up to `credits` messages.
   */
  | { readonly type: 'open'; readonly actor: string; readonly credits: number }
  /** An actor of the sending thread has processed messages, so the receiving thread may send it `credits` more. */
  | { readonly type: 'grant'; readonly actor: string; readonly credits: number }
  | { readonly type: 'ready'; readonly actor: string }
  | { readonly type: 'down'; readonly actor: string }
  /** The connection to another node was lost. */
  | { readonly type: 'nodeLost'; readonly node: string };

/**
 * Notices and envelopes that a thread sends to another thread in a single message. The receiver processes the notices
 * first.
 */
export interface Batch {
  readonly notices: readonly Notice[];
  readonly envelopes: readonly Envelope[];
}

/**
 * The actor that exchanges messages with other nodes. Simulations don't have this actor. There, the simulated platform
 * exchanges these messages.
 */
export const CARRIER = 'transport';

/** Request to the transport actor to send a message to another node. */
export interface Carry {
  readonly type: 'carry';
  readonly node: string;
  readonly envelope: Envelope;
}

export const isCarry = (body: unknown): body is Carry =>
  typeof body === 'object' && body !== null && 'type' in body && body.type === 'carry';
