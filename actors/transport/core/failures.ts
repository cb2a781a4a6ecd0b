import { assertNever } from '../../../src/common/assert.ts';
import type { RefusalReason } from '../../../src/outbound/messages.ts';
import { REGISTRATION_FILE } from '../../../src/outbound/registration.ts';
import { encryptionAdvice } from '../../../src/state/nodes/registration.ts';

/** The steps in which an outbound agent connects. `hello` lasts until it is welcomed. */
export type Step = 'resolve' | 'connect' | 'proxy' | 'https' | 'upgrade' | 'identity' | 'hello';

export interface Failure {
  readonly step: Step;
  /** The code of the error, such as `ECONNREFUSED`, or the status of an HTTP response. */
  readonly code: string;
  /** The header `Carillon-Error` of the response, if there is one. */
  readonly error?: string;
  /** The host and port of the proxy, if one is used. */
  readonly proxy?: string;
}

export const TIMED_OUT = 'ETIMEDOUT';
export const OTHER_IDENTITY = 'other identity';

/** Names the step that has failed, and what to do. `time` is the current time of this host. */
export function explainFailure({ step, code, error, proxy }: Failure, time: string): string {
  const target = proxy === undefined ? 'the server' : `the proxy ${proxy}`;
  const setting = proxy === undefined ? '--connect' : 'HTTPS_PROXY or HTTP_PROXY';
  switch (step) {
    case 'resolve':
      return `looking up the name of ${target} failed (${code}): check ${setting} and the DNS of this host`;
    case 'connect':
      return code === 'ECONNREFUSED'
        ? `the TCP connection to ${target} failed, because its port is closed: check that it runs, and that ${setting} has the right port${proxy === undefined ? ". That is the port of the server's --inbound-addr" : ''}`
        : `the TCP connection to ${target} failed (${code}): check the address in ${setting}, and that firewalls allow this connection. If this network needs a proxy, set HTTPS_PROXY or HTTP_PROXY`;
    case 'proxy':
      return code === '407'
        ? `${target} requires a login (407): set its URL to http://USER:PASSWORD@HOST:PORT`
        : `${target} did not open a tunnel (${code}): it must allow CONNECT to the host and port of the server. If no proxy is needed, add the host to NO_PROXY`;
    case 'https':
      return `the HTTPS handshake failed (${code}): ${httpsAdvice(code, time)}`;
    case 'upgrade':
      return `the upgrade to a WebSocket failed (${code}): ${upgradeAdvice(code, error)}`;
    case 'identity':
      return code === OTHER_IDENTITY
        ? 'the server has another identity than the cluster of this agent, so nothing was sent to it: check that --connect leads to the right cluster'
        : `the TLS handshake inside the WebSocket failed (${code}): check the log of the server, and that proxies pass on binary messages`;
    case 'hello':
      return `the server did not accept this agent (${code}): check its log`;
    default:
      return assertNever(step);
  }
}

function httpsAdvice(code: string, time: string): string {
  if (code === 'CERT_NOT_YET_VALID' || code === 'CERT_HAS_EXPIRED')
    return `the certificate is not valid at ${time}, the time of this host. If that time is wrong, correct the clock. Otherwise, renew the certificate`;
  if (code === 'ERR_TLS_CERT_ALTNAME_INVALID') return 'the certificate is for another name: use that one in --connect';
  if (/CERT|SIGNATURE/.test(code))
    return "this host does not trust the certificate: add its CA to those of the system, or set NODE_EXTRA_CA_CERTS to the CA's file";
  return 'if the server uses plain HTTP, --connect must begin with http://';
}

function upgradeAdvice(code: string, error: string | undefined): string {
  if (error?.startsWith('route_not_found') === true)
    return 'the server has no route for agents at this URL: check the path in --connect';
  if (error !== undefined) return error.replace(/^\w+; /, '');
  if (/^50[234]$/.test(code)) return 'a reverse proxy cannot reach the servers: check that they run';
  if (!/^\d+$/.test(code))
    return 'check that --connect has the right port, and begins with https:// if the server uses HTTPS';
  return 'a proxy or another program has responded instead of Carillon. A proxy must forward /connect with the headers Upgrade and Connection, and without a login or a redirect';
}

const newToken = "ask an admin to run 'carillon nodes add NAME'";
/** A reimaged host has lost its key, and tries its old token. `nodes add` refuses its name while the node is listed. */
const removeFirst =
  "If this host was registered before and has lost its data directory, the admin must first check 'carillon nodes show NAME' for work that is not done, and run 'carillon nodes remove NAME'";
const registerAgain = `To register this host again, ${newToken}, and pass the new token as --register`;

/** `isFinal`: another attempt would have the same result, so the agent stops. */
const refusals: Readonly<Record<RefusalReason, { readonly isFinal: boolean; readonly text: string }>> = {
  token_unknown: { isFinal: true, text: `the token is unknown or was revoked: ${newToken}. ${removeFirst}` },
  token_used: { isFinal: true, text: `the token is used up: ${newToken}. ${removeFirst}` },
  token_expired: { isFinal: true, text: `the token has expired: ${newToken}. ${removeFirst}` },
  other_name: { isFinal: true, text: `the token is for another name: ${newToken}` },
  name_taken: {
    isFinal: true,
    text: "another node has this name: set another one with --node-name, or remove that node with 'carillon nodes remove NAME'",
  },
  removed: { isFinal: true, text: `an admin has removed this agent. ${registerAgain}` },
  copy: {
    isFinal: true,
    text: `this data directory is a copy, and another copy has connected with the same key. If this host was cloned, delete its data directory. If it was restored from a snapshot, an admin must first run 'carillon nodes remove NAME'. ${registerAgain}`,
  },
  // The servers may be in the middle of a restore.
  unknown_agent: {
    isFinal: false,
    text: `the cluster does not know the key in ${REGISTRATION_FILE}, probably because an admin has removed this agent. ${registerAgain}`,
  },
  key_revoked: { isFinal: false, text: 'its key belongs to a former registration, so it now creates a new one' },
  too_many_agents: {
    isFinal: false,
    text: 'the cluster has the maximum number of outbound agents: remove unused ones',
  },
  outdated: { isFinal: false, text: 'it has already opened a later connection' },
  old_release: { isFinal: false, text: 'the release of this agent is too old for the cluster: upgrade it' },
  not_encrypted: { isFinal: false, text: encryptionAdvice },
  no_leader: { isFinal: false, text: "the server can't reach a leader: check 'carillon nodes' there" },
};

export function explainRefusal(reason: string, name: string): { readonly isFinal: boolean; readonly text: string } {
  const [, known] = Object.entries(refusals).find(([code]) => code === reason) ?? [];
  const { isFinal, text } = known ?? { isFinal: false, text: `${reason}: check the log of the server` };
  return { isFinal, text: `the server refused this agent: ${text.replaceAll('NAME', () => name)}` };
}
