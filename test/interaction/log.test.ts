import { LogScript } from '../support/scripts/log-script.ts';
import { describeScripts } from '../support/scripts/script-files.ts';

describeScripts('the log of a single server, as text', new URL('./log/', import.meta.url), () => new LogScript());
