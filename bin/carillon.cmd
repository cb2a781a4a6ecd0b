@rem Runs Carillon on Windows. An installation may include its own Node.js.
@setlocal
@set "node_program=%~dp0node.exe"
@if not exist "%node_program%" set "node_program=node"
@"%node_program%" "%~dp0carillon.cjs" %*
