/* "rq-discovery look ...", for rqd doctor: one line about what the directory says, or what is wrong with the settings
 * (RQ_EXIT_CONFIG). */
#ifndef RQ_DISCOVERY_LOOK_COMMAND_H
#define RQ_DISCOVERY_LOOK_COMMAND_H

int discovery_look(int argc, char **argv);

#endif
