import { isScalar, visit } from 'yaml';
import { YamlText } from './yaml.ts';

/** The fields of pods, Jobs and CronJobs that are booleans. */
const booleanFields =
  /^(?:allowPrivilegeEscalation|automountServiceAccountToken|chapAuth\w+|enableServiceLinks|host(?:IPC|Network|PID|Process|Users)|manualSelector|optional|privileged|readOnly(?:RootFilesystem)?|runAsNonRoot|setHostnameAsFQDN|shareProcessNamespace|sslEnabled|stdin(?:Once)?|suspend|tty)$/;

/** Maps whose keys are chosen by users, and whose values are always texts. */
const mapsOfTexts = /^(?:labels|annotations|matchLabels|nodeSelector|options|volumeAttributes)$/;

/**
 * Parses YAML with the meaning that it has for `kubectl`, which reads YAML 1.1: `0755` is an octal number, and `yes` is
 * true. In fields that are texts, `kubectl` rejects `yes`. Here it remains a text, because stored jobs rely on this.
 */
export function parseKubernetesYaml(text: string): YamlText {
  const yaml = new YamlText(text);
  for (const document of yaml.documents) {
    visit(document, {
      Pair: (_, { key, value }) => {
        if (!isScalar(key)) return undefined;
        if (mapsOfTexts.test(String(key.value))) return visit.SKIP;
        if (!isScalar(value) || value.type !== 'PLAIN' || !booleanFields.test(String(key.value))) return undefined;
        if (/^(?:y|yes|on)$/i.test(value.source ?? '')) value.value = true;
        if (/^(?:n|no|off)$/i.test(value.source ?? '')) value.value = false;
        return undefined;
      },
      Scalar: (_, node) => {
        if (typeof node.value === 'number' && /^0[0-7]+$/.test(node.source ?? ''))
          node.value = Number.parseInt(node.source ?? '', 8);
      },
    });
  }
  return yaml;
}
