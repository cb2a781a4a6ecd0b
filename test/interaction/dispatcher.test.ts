import { DispatcherScript } from '../support/scripts/dispatcher-script.ts';
import { describeScripts } from '../support/scripts/script-files.ts';

describeScripts(
  'the dispatcher with the nodes of a cluster, as text',
  new URL('./dispatcher/', import.meta.url),
  () => new DispatcherScript(),
);
