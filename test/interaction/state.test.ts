import { describeScripts } from '../support/scripts/script-files.ts';
import { StateScript } from '../support/scripts/state-script.ts';

describeScripts('the state of a server, as text', new URL('./state/', import.meta.url), () => new StateScript());
