import { isMap, isSeq } from 'yaml';
import { isJsonObject, type JsonObject, textOf } from '../../encoding/json-object.ts';
import { parseKubernetesYaml } from '../../encoding/kubernetes-yaml.ts';
import { YamlFault } from '../../encoding/yaml.ts';
import { ImportError } from '../foreign-jobs.ts';

/**
 * Whether a text contains Kubernetes objects in YAML or JSON. No crontab has such a line, because its lines start with
 * a schedule, or contain an equals sign after a name.
 */
export const isManifest = (text: string): boolean =>
  /^[ \t]*(?:- )?["']?(?:apiVersion|kind)["']?\s*:/m.test(text) || /^\s*[[{][\s\S]*"apiVersion"\s*:/.test(text);

/** Expressions that only occur in templates of Helm charts. */
const helmExpression = /\{\{-?\s*(?:\.(?:Values|Release|Chart)\b|include\s|toYaml\s)/;

/** Returns the Kubernetes objects in a text, including those in lists. Throws an error if the text is invalid. */
export function readManifests(text: string): readonly JsonObject[] {
  if (helmExpression.test(text))
    throw new ImportError(
      "is a template of a Helm chart: render the chart with 'helm template', and import the result",
    );
  return objectsOf(text).flatMap(itemsOf);
}

function objectsOf(text: string): readonly unknown[] {
  if (/^\s*[[{]/.test(text)) {
    try {
      const value: unknown = JSON.parse(text);
      return Array.isArray(value) ? value : [value];
    } catch {
      // The text may still be valid YAML.
    }
  }
  try {
    const yaml = parseKubernetesYaml(text);
    return yaml.documents.flatMap((document) => {
      const { contents } = document;
      return (isSeq(contents) ? contents.items : [contents])
        .filter((node) => isMap(yaml.resolve(node)))
        .map((node) => yaml.read(node, 'typed'));
    });
  } catch (error) {
    if (error instanceof RangeError) throw new ImportError('is nested too deeply');
    if (error instanceof YamlFault) throw new ImportError(`line ${error.line}: ${error.message}`);
    throw error;
  }
}

/**
 * Returns the objects in a `List`, such as the output of `kubectl get`. In a `CronJobList`, as the API returns it, the
 * objects don't contain their kind. Returns other objects unchanged.
 */
function itemsOf(value: unknown): readonly JsonObject[] {
  if (!isJsonObject(value)) return [];
  const { apiVersion, items } = value;
  const [, kind = null] = /^(.*)List$/.exec(textOf(value, 'kind')) ?? [];
  if (kind === null || !Array.isArray(items)) return [value];
  return items.flatMap((item) => itemsOf(kind !== '' && isJsonObject(item) ? { apiVersion, kind, ...item } : item));
}

/** Returns an object below other objects. Empty if it is missing. */
export function objectAt(object: JsonObject, ...path: readonly string[]): JsonObject {
  const found = path.reduce<unknown>((value, key) => (isJsonObject(value) ? value[key] : undefined), object);
  return isJsonObject(found) ? found : {};
}

/** Values that Kubernetes adds to each pod template. They are left out, because they have no effect. */
const defaultValues: ReadonlyMap<string, string> = new Map([
  ['creationTimestamp', 'null'],
  ['dnsPolicy', '"ClusterFirst"'],
  ['resources', '{}'],
  ['schedulerName', '"default-scheduler"'],
  ['securityContext', '{}'],
  ['terminationMessagePath', '"/dev/termination-log"'],
  ['terminationMessagePolicy', '"File"'],
]);

/** Removes default values from a pod template, and `metadata` if it is empty. */
export function withoutDefaults(template: JsonObject): JsonObject {
  const clean = (value: JsonObject): JsonObject =>
    Object.fromEntries(Object.entries(value).filter(([key, item]) => defaultValues.get(key) !== JSON.stringify(item)));
  const spec = clean(objectAt(template, 'spec'));
  const containers = Object.fromEntries(
    ['initContainers', 'containers'].flatMap((key) => {
      const list = spec[key];
      return Array.isArray(list) ? [[key, list.map((item: unknown) => (isJsonObject(item) ? clean(item) : item))]] : [];
    }),
  );
  const metadata = clean(objectAt(template, 'metadata'));
  return { ...(Object.keys(metadata).length === 0 ? {} : { metadata }), spec: { ...spec, ...containers } };
}
