import type { StringMap } from '../../../common/string-map.ts';
import { parseGoDuration } from '../../../encoding/go-text.ts';
import { parseKubernetesYaml } from '../../../encoding/kubernetes-yaml.ts';
import { YamlFault } from '../../../encoding/yaml.ts';
import { interpreterOf, scriptOf, withShellOfPod } from './script-config.ts';
import { parseMemoryLimit, parseSuccessCodes, SHELL, shellWordsOf } from './shell-config.ts';
import { withShellFallback } from './shell-fallbacks.ts';

/** A container in a pod template, with the fields that Carillon reads or changes. */
export interface PodContainer {
  readonly name: string;
  readonly image?: string;
  readonly env?: readonly unknown[];
  readonly resources?: { readonly limits?: StringMap; readonly requests?: StringMap };
  readonly [field: string]: unknown;
}

/** The template of a pod, as in `spec.jobTemplate.spec.template` of a CronJob. */
export interface PodTemplate {
  readonly metadata?: { readonly labels?: StringMap; readonly annotations?: StringMap };
  readonly spec: {
    readonly containers: readonly PodContainer[];
    readonly initContainers?: readonly PodContainer[];
    readonly activeDeadlineSeconds?: number;
    readonly terminationGracePeriodSeconds?: number;
    readonly [field: string]: unknown;
  };
}

/** Parsed `executor_config` of a `kubernetes` job, without `env`. */
export interface KubernetesConfig {
  /** The name of a context in the agent's kubeconfig file. Empty for its current context, or the agent's own cluster. */
  readonly cluster: string;
  /** Empty to use the default namespace of the agent. */
  readonly namespace: string;
  /** The pod without what Carillon adds for each run. */
  readonly template: PodTemplate;
  /** False if the template was created from `image` and `command`. */
  readonly hasOwnTemplate: boolean;
  /** Limits for the first container, as Kubernetes writes quantities. Empty if there is no limit. */
  readonly memory: string;
  readonly cpus: string;
  /** Maximum run time in whole seconds. Null if there is no limit. */
  readonly timeoutSeconds: number | null;
  readonly successCodes: ReadonlySet<number>;
}

type ReadConfig =
  | { readonly ok: true; readonly config: KubernetesConfig }
  /** `error` starts with the name of the invalid key. */
  | { readonly ok: false; readonly error: string };

class BadValue extends Error {
  override readonly name = 'BadValue';
}

/** `scriptName`: the name of the file from which a script runs. */
export function readKubernetesConfig(written: StringMap, scriptName = 'script'): ReadConfig {
  try {
    return { ok: true, config: read(written, scriptName) };
  } catch (error) {
    if (error instanceof BadValue) return { ok: false, error: error.message };
    throw error;
  }
}

function read(written: StringMap, scriptName: string): KubernetesConfig {
  const { namespace = '', cluster = '' } = written;
  if (namespace !== '' && !/^[a-z0-9](?:[-a-z0-9]{0,61}[a-z0-9])?$/.test(namespace))
    throw new BadValue('namespace must consist of lower-case letters, digits and -, and have at most 63 characters');
  // These values become part of the pod's specification, which many people may read.
  const secret = Object.entries(written).find(([, text]) => text.includes('${secret.'));
  if (secret !== undefined)
    throw new BadValue(`${secret[0]} can't contain secrets: pass them to the container with env_secrets`);
  return {
    cluster,
    namespace,
    template: templateOf(written, scriptName),
    hasOwnTemplate: (written.template ?? '').trim() !== '',
    memory: memoryOf(written.mem_limit ?? ''),
    cpus: cpusOf(written.cpus ?? ''),
    timeoutSeconds: timeoutOf(written.timeout ?? ''),
    successCodes: successCodesOf(written.success_codes ?? ''),
  };
}

/** Creates the template from `image` and `command`, or reads `template`. */
function templateOf(written: StringMap, scriptName: string): PodTemplate {
  const { image = '', command = '', template = '' } = written;
  if (template.trim() !== '') {
    const other = image !== '' ? 'image' : command !== '' ? 'command' : null;
    if (other !== null) throw new BadValue(`${other} can't be used together with template, which also defines it`);
    return readTemplate(template);
  }
  if (image.trim() === '')
    throw new BadValue('image is missing: set it to the name of an image, such as alpine:3, or set template');
  if (/\s/.test(image.trim())) throw new BadValue('image must not contain spaces');
  const words = command.trim() === '' ? {} : { command: commandOf(written, scriptName).map(escapeReferences) };
  return { spec: { containers: [{ name: 'main', image: image.trim(), ...words }] } };
}

/** Writes its first argument to an executable file named `$0`, and runs the other arguments with the path of this file. */
const scriptStarter =
  'file=$(mktemp -d)/$0 && printf %s "$1" >"$file" && chmod 700 "$file" && shift && exec "$@" "$file"';

function commandOf(written: StringMap, scriptName: string): readonly string[] {
  const config = withShellOfPod(written);
  const { command = '' } = config;
  const script = interpreterOf(config) === null ? null : scriptOf(config);
  if (script !== null)
    return [SHELL, '-c', scriptStarter, scriptName, script.text, ...withShellFallback(script.words, command)];
  const shell = shellWordsOf(config) ?? [SHELL, '-c'];
  return [...withShellFallback(shell, command), command];
}

/** Kubernetes replaces `$(NAME)` by the value of a variable, and `$$` by `$`. This returns the text that it leaves as it was. */
export const escapeReferences = (text: string): string => text.replaceAll('$', '$$$$');

function readTemplate(text: string): PodTemplate {
  const value = parseTemplate(text);
  const spec = fieldOf(value, 'spec');
  const containers = fieldOf(spec, 'containers');
  if (!Array.isArray(containers) || containers.length === 0) {
    // People may copy the wrong level of a manifest, so the message names the right one.
    const inner = ['jobTemplate', 'template'].find((key) => fieldOf(spec, key) !== undefined);
    const found = fieldOf(value, 'containers') === undefined ? inner : 'containers';
    const hint = found === undefined ? '' : `. Yours has ${found === 'containers' ? found : `spec.${found}`} there`;
    throw new BadValue(
      `template must be a pod template with spec.containers, as in spec.jobTemplate.spec.template of a CronJob${hint}`,
    );
  }
  for (const [at, container] of containers.entries()) {
    const missing = ['name', 'image'].find((key) => typeof fieldOf(container, key) !== 'string');
    if (missing !== undefined) throw new BadValue(`template: spec.containers[${at}].${missing} is missing`);
  }
  return value as PodTemplate;
}

function parseTemplate(text: string): unknown {
  try {
    const yaml = parseKubernetesYaml(text);
    if (yaml.documents.length > 1) throw new BadValue('template must be a single document');
    return yaml.read(yaml.documents[0]?.contents, 'typed');
  } catch (error) {
    if (error instanceof YamlFault) throw new BadValue(`template, line ${error.line}: ${error.message}`);
    throw error;
  }
}

const fieldOf = (value: unknown, name: string): unknown =>
  typeof value === 'object' && value !== null ? Object.getOwnPropertyDescriptor(value, name)?.value : undefined;

function memoryOf(text: string): string {
  const limit = parseMemoryLimit(text);
  if (!limit.ok) throw new BadValue(`mem_limit: ${limit.error}`);
  return limit.bytes === null ? '' : String(limit.bytes);
}

function cpusOf(text: string): string {
  if (text === '') return '';
  if (!/^[0-9]{0,6}(?:\.[0-9]{1,3})?$/.test(text) || !(Number(text) > 0))
    throw new BadValue('cpus must be a number of CPUs of at least 0.001, such as 0.5');
  return String(Number(text));
}

function timeoutOf(text: string): number | null {
  if (text === '') return null;
  const parsed = parseGoDuration(text);
  if (!parsed.ok || parsed.nanoseconds < 0n) throw new BadValue('timeout must be a duration, such as 90s or 1h30m');
  return parsed.nanoseconds === 0n ? null : Math.ceil(Number(parsed.nanoseconds) / 1e9);
}

function successCodesOf(text: string): ReadonlySet<number> {
  const parsed = parseSuccessCodes(text);
  if (!parsed.ok) throw new BadValue(`success_codes ${parsed.error}`);
  return parsed.codes;
}
