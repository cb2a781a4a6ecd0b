import { join } from 'node:path';
import { findProxy } from '../http/find-proxy.ts';
import { parseRegistration, REGISTRATION_FILE, type Registration } from '../outbound/registration.ts';
import { readToken, type TokenText } from '../outbound/token-text.ts';
import { readBaseUrl } from './addresses.ts';
import type { ConnectConfig } from './agent-config.ts';
import { resolvePath } from './file.ts';
import type { ConfigHost } from './host.ts';
import type { Settings } from './settings.ts';

type Refuse = (flag: string, problem: string) => void;

const howToGetToken =
  "create one on a server with 'carillon nodes add NAME'. If the cluster still lists this node, first run 'carillon nodes remove NAME'";

/**
 * Whether the node is a server. `--connect` on the command line takes precedence over the configuration file, because that
 * of the packages makes a node a server.
 */
export const isSetAsServer = (settings: Settings): boolean =>
  settings.boolean('server') &&
  (settings.source('connect') !== '--connect' || settings.source('server') === '--server');

/** Reads the settings of an outbound agent, including its name. Null if this node isn't one, or if they are invalid. */
// biome-ignore lint/complexity/noExcessiveCognitiveComplexity: split it before you add a case
export function readConnect(host: ConfigHost, settings: Settings, refuse: Refuse): ConnectConfig | null {
  const written = settings.text('register').trim();
  if (settings.list('connect').join('') === '') {
    if (written !== '') refuse('register', 'a token also needs the URL of a server: set --connect');
    return null;
  }
  refuseGossip(settings, refuse);
  const urls = readUrls(host, settings, refuse);
  const token = written === '' ? null : readToken(written);
  const path = join(resolvePath(host, settings.text('data-dir')), REGISTRATION_FILE);
  const stored = readStored(host, path);
  const problem = (flag: string, text: string): null => {
    refuse(flag, text);
    return null;
  };
  if (written !== '' && token === null)
    return problem('register', `this is not a complete registration token: copy it again, or ${howToGetToken}`);
  if (typeof stored === 'string') return problem('data-dir', `${path} ${stored}`);
  const given = settings.text('node-name');
  const secret = token?.secret ?? null;
  // Until a server has welcomed the agent, its key is worth nothing, and another token may replace it.
  if (stored !== null && (stored.usedToken !== '' || token === null)) {
    const { name, cluster } = stored;
    const again = 'To register it again, use another --data-dir, or delete this one';
    if (token !== null && token.cluster !== cluster)
      return problem('register', `the token is for another cluster than the one in ${path}. ${again}`);
    if ((given !== '' && given !== name) || (token !== null && !allows(token, name)))
      return problem(given === '' ? 'register' : 'node-name', `${path} has registered this host as ${name}. ${again}`);
    return { urls, secret, cluster, name };
  }
  if (token === null) return problem('connect', `the first start also needs a token as --register: ${howToGetToken}`);
  const { hostName } = host;
  const name = given || (token.isPrefix ? (allows(token, hostName) ? hostName : token.name + hostName) : token.name);
  const names = token.isPrefix ? `names that begin with ${token.name}` : `the name ${token.name}`;
  if (!allows(token, name)) return problem('node-name', `the token is for ${names}: remove this setting, or change it`);
  return { urls, secret, cluster: token.cluster, name };
}

const allows = (token: TokenText, name: string): boolean =>
  token.isPrefix ? name.startsWith(token.name) : name === token.name;

function refuseGossip(settings: Settings, refuse: Refuse): void {
  const given = [
    ...(isSetAsServer(settings) ? ['server'] : []),
    ...(['join', 'retry-join'] as const).filter((flag) => settings.list(flag).join('') !== ''),
    ...(['encrypt', 'join-token-file'] as const).filter((flag) => settings.text(flag) !== ''),
  ];
  for (const flag of given) refuse(flag, 'an outbound agent only needs --connect: remove one of the two settings');
}

function readUrls(host: ConfigHost, settings: Settings, refuse: Refuse): readonly string[] {
  const written = settings.list('connect').flatMap((text) => text.split(','));
  const urls = written.map((text) => readBaseUrl(text.trim(), (problem) => refuse('connect', problem)));
  const valid = [...new Set(urls)].filter((url) => url !== '');
  try {
    for (const url of valid) findProxy(url, host.environment);
  } catch (error) {
    refuse('connect', error instanceof Error ? error.message : String(error));
  }
  return valid;
}

/** Returns a problem if the file exists but can't be used. */
function readStored(host: ConfigHost, path: string): Registration | string | null {
  try {
    const text = host.readFile(path);
    if (text === undefined) return null;
    return (
      parseRegistration(text) ?? "is damaged: delete it, remove the node with 'carillon nodes remove', and add it again"
    );
  } catch (error) {
    return `can't be read: ${error instanceof Error ? error.message : String(error)}`;
  }
}
