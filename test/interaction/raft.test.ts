import { RaftScript } from '../support/scripts/raft-script.ts';
import { describeScripts } from '../support/scripts/script-files.ts';

describeScripts('interaction with Raft, as text', new URL('./raft/', import.meta.url), () => new RaftScript());
