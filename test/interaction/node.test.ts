import { NodeScript } from '../support/scripts/node-script.ts';
import { describeScripts } from '../support/scripts/script-files.ts';

describeScripts('a node on the simulation host, as text', new URL('./node/', import.meta.url), () => new NodeScript());
