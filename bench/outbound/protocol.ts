/** The first message to a process of agents. */
export interface AgentsOrder {
  /** The names of the agents, each with the token with which it registers. */
  readonly agents: readonly { readonly name: string; readonly token: string }[];
  /** Each ends in a slash. */
  readonly urls: readonly string[];
  readonly seed: number;
}

/** Each later message. */
export type NetworkOrder = 'broken' | 'working';

/** What the attempts of a job pretend to do. */
export interface Work {
  readonly runMs: number;
  /** A random time up to this is added. */
  readonly spreadMs?: number;
  readonly maxLines?: number;
  readonly failPercent?: number;
  readonly hangs?: { readonly percent: number; readonly timeoutMs: number };
}

/** What has happened to an agent. Times are Unix times. */
export type AgentEvent = { readonly agent: string; readonly atMs: number } & (
  | { readonly type: 'connected'; readonly url: string }
  | { readonly type: 'disconnected'; readonly why: string }
  /** A leader has asked for the agent's report. It sends work as soon as it has that. */
  | { readonly type: 'attached'; readonly term: number }
  | { readonly type: 'started'; readonly job: string; readonly scheduledAtMs: number }
  | { readonly type: 'ended'; readonly job: string; readonly success: boolean }
);
