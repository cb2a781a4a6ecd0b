/**
 * Finds out which user has opened a TCP connection from this machine, as `ss` does: see sock_diag(7). /proc/net/tcp has
 * the same facts, but the kernel needs about 10 ms to list them, and microseconds to look up one socket.
 */
import { readFileSync } from 'node:fs';
import type { Server, Socket } from 'node:net';
import { type Declarations, loadFunctions } from './koffi.ts';
import { system } from './system.ts';

/** The functions of the C library that Node.js doesn't provide. They return -1 if they fail. */
interface Libc {
  socket(domain: number, type: number, protocol: number): number;
  send(descriptor: number, data: Buffer, bytes: number, flags: 0): number;
  recv(descriptor: number, data: Buffer, bytes: number, flags: 0): number;
  close(descriptor: number): number;
  getsockname(descriptor: number, address: Buffer, bytes: Uint32Array): number;
  getpeername(descriptor: number, address: Buffer, bytes: Uint32Array): number;
  accept4(descriptor: number, address: null, bytes: null, flags: number): number;
  fcntl(descriptor: number, command: number, argument: 0): number;
}

const declarations: Declarations<Libc> = {
  socket: ['int', 'int, int, int'],
  send: ['long', 'int, void *, size_t, int'],
  recv: ['long', 'int, void *, size_t, int'],
  close: ['int', 'int'],
  getsockname: ['int', 'int, void *, void *'],
  getpeername: ['int', 'int, void *, void *'],
  accept4: ['int', 'int, void *, void *, int'],
  fcntl: ['int', 'int, int, int'],
};

// These values and the layouts below are the same on x64 and ARM64, for which Koffi is installed.
const AF_INET = 2;
const AF_NETLINK = 16;
const SOCK_DGRAM = 2;
const SOCK_NONBLOCK = 0o4000;
const SOCK_CLOEXEC = 0o2000000;
const F_DUPFD_CLOEXEC = 1030;
const IPPROTO_TCP = 6;
const NETLINK_SOCK_DIAG = 4;
const NLM_F_REQUEST = 1;
const NLM_F_DUMP = 0x300;
const NLMSG_DONE = 3;
const SOCK_DIAG_BY_FAMILY = 20;
const TCP_LISTEN = 10;

/** Offsets in `nlmsghdr`, and in the `inet_diag_req_v2` or `inet_diag_msg` that follows it. */
const header = { length: 0, type: 4, flags: 6, end: 16 } as const;
const query = { family: 16, protocol: 17, ports: 24, source: 28, destination: 44, cookie: 64, end: 72 } as const;
const answer = { state: 17, user: 80, inode: 84, end: 88 } as const;
const ANSWER_BYTES = 1_024;
const SOCKADDR_IN6_BYTES = 28;

/** The kernel reports this ID for all users that the user namespace of this process doesn't know. */
const OVERFLOW_USER = 65_534;

const descriptorOf = (socket: Socket | Server): number =>
  (socket as unknown as { readonly _handle: { readonly fd: number } | null })._handle?.fd ?? -1;

export class LocalSockets {
  readonly #libc: Libc;

  private constructor(libc: Libc) {
    this.#libc = libc;
  }

  /** Null if this system can't tell who has opened a connection. */
  static open(): LocalSockets | null {
    if (!system.tellsSocketOwners) return null;
    try {
      const sockets = new LocalSockets(loadFunctions(null, declarations));
      return sockets.#hasDiagnostics() && !isMistakenForOthers() ? sockets : null;
    } catch {
      return null;
    }
  }

  /** Whether root or the user of this process is at the other end. False if that isn't certain. */
  isFromOwnUser(connection: Socket | number): boolean {
    const user = this.#peerUser(typeof connection === 'number' ? connection : descriptorOf(connection));
    return user === 0 || user === process.getuid?.();
  }

  /**
   * Takes a connection away from the server that has just accepted it, and accepts all that wait behind it, because
   * Node.js only accepts one in each turn of its loop. Whoever gets a descriptor must close it.
   */
  *takeConnections(server: Server, accepted: Socket): Generator<number> {
    const copy = this.#libc.fcntl(descriptorOf(accepted), F_DUPFD_CLOEXEC, 0);
    accepted.destroy();
    if (copy >= 0) yield copy;
    for (;;) {
      const next = this.#libc.accept4(descriptorOf(server), null, null, SOCK_NONBLOCK | SOCK_CLOEXEC);
      if (next < 0) return;
      yield next;
    }
  }

  #peerUser(descriptor: number): number | null {
    const own = Buffer.alloc(SOCKADDR_IN6_BYTES);
    const peer = Buffer.alloc(SOCKADDR_IN6_BYTES);
    if (this.#libc.getsockname(descriptor, own, Uint32Array.of(own.length)) < 0) return null;
    if (this.#libc.getpeername(descriptor, peer, Uint32Array.of(peer.length)) < 0) return null;
    const request = requestOf(NLM_F_REQUEST, peer.readUInt16LE(0));
    request.set([...portIn(peer), ...portIn(own)], query.ports);
    request.set(hostIn(peer), query.source);
    request.set(hostIn(own), query.destination);
    const found = this.#ask(request);
    if (found.length < answer.end || found.readUInt16LE(header.type) !== SOCK_DIAG_BY_FAMILY) return null;
    // A socket that its process has closed has no inode, and may be reported as root's. If it is gone, the kernel may
    // find one that listens on the same port.
    if (found.readUInt32LE(answer.inode) === 0 || found[answer.state] === TCP_LISTEN) return null;
    return found.readUInt32LE(answer.user);
  }

  /** A kernel can be built without them. The request lists the sockets in none of the states. */
  #hasDiagnostics(): boolean {
    const end = this.#ask(requestOf(NLM_F_REQUEST | NLM_F_DUMP, AF_INET));
    return end.length > header.end && end.readUInt16LE(header.type) === NLMSG_DONE && end.readInt32LE(header.end) === 0;
  }

  /** The kernel answers during `send`. The result is empty if that has failed. */
  #ask(request: Buffer): Buffer {
    const kernel = this.#libc.socket(AF_NETLINK, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, NETLINK_SOCK_DIAG);
    const reply = Buffer.alloc(ANSWER_BYTES);
    this.#libc.send(kernel, request, request.length, 0);
    const bytes = this.#libc.recv(kernel, reply, reply.length, 0);
    this.#libc.close(kernel);
    return reply.subarray(0, Math.max(0, bytes));
  }
}

function requestOf(flags: number, family: number): Buffer {
  const request = Buffer.alloc(query.end);
  request.writeUInt32LE(query.end, header.length);
  request.writeUInt16LE(SOCK_DIAG_BY_FAMILY, header.type);
  request.writeUInt16LE(flags, header.flags);
  request[query.family] = family;
  request[query.protocol] = IPPROTO_TCP;
  // This is INET_DIAG_NOCOOKIE.
  return request.fill(0xff, query.cookie);
}

/** These read a `sockaddr_in` or a `sockaddr_in6`. */
const portIn = (address: Buffer): Buffer => address.subarray(2, 4);
const hostIn = (address: Buffer): Buffer =>
  address.readUInt16LE(0) === AF_INET ? address.subarray(4, 8) : address.subarray(8, 24);

const isMistakenForOthers = (): boolean =>
  process.getuid?.() === OVERFLOW_USER && !/^\s*0\s+0\s+4294967295$/m.test(readFileSync('/proc/self/uid_map', 'utf8'));
