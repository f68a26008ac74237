#!/bin/sh
# All that this application needs of its cluster. Run it in this folder.
# shellcheck disable=SC2016  # the cluster expands $sub and $*, not the shell
set -e

# Owners can do anything with their lists. Members read them, and change the
# items and the note.
dovetail bucket create lists --quorums strict
dovetail grant 'user/*' read,list,write,delete lists '{l:$sub:'
dovetail grant 'user/*' read,list lists '{l:$*}' --if-member editors
dovetail grant 'user/*' write,delete lists '{l:$*}item/' --if-member editors
dovetail grant 'user/*' write lists '{l:$*}note' --if-member editors
dovetail schema set lists info.json --prefix info
dovetail schema set lists item.json --prefix item/

# Each user's choice of lists, for all their devices.
dovetail grant 'user/*' read,list,write users '{u:$sub}'

# Anybody can write to an inbox, under a key that names the sender.
dovetail bucket create inbox --ttl 30d --quota 1GiB
dovetail grant 'user/*' write inbox '{$*}$sub/'
dovetail grant 'user/*' read,list,delete inbox '{$sub}'
dovetail schema set inbox message.json
