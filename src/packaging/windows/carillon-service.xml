<?xml version="1.0" encoding="UTF-8"?>
<!-- Runs Carillon as a service with WinSW 2, which reads the XML file that has the name of its own program. -->
<service>
  <id>carillon</id>
  <name>Carillon</name>
  <description>Runs scheduled jobs.</description>
  <!-- WinSW sets BASE to its own folder. It starts Node.js directly, because after Ctrl-C, cmd would ask a question. -->
  <executable>%BASE%\bin\node.exe</executable>
  <arguments>"%BASE%\bin\carillon.cjs" agent --config=carillon.yml --drain-timeout=10m</arguments>
  <workingdirectory>%BASE%</workingdirectory>
  <!-- To stop the service, WinSW sends Ctrl-C, and kills the process after this time. The default is 15 seconds. -->
  <stoptimeout>12 min</stoptimeout>
  <!-- Only the node gets Ctrl-C first, so that it can wait for its running jobs. -->
  <stopparentprocessfirst>true</stopparentprocessfirst>
  <!-- Each exit code other than 0 counts as a failure, and the last action is repeated. -->
  <onfailure action="restart" delay="5 sec"/>
  <!-- The node's log is carillon-service.err.log. WinSW retains 8 files of 10 MB. -->
  <log mode="roll-by-size"/>
</service>
